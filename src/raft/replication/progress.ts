import { type MemberId, type RequestId, sameMember } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import { bytesBetween, firstCachedIndex, type LogState } from '../log/log.ts';
import type { SnapshotMeta } from '../log/snapshot.ts';
import type { Member } from '../membership/configuration.ts';
import type { ProvenFreshness } from '../message.ts';
import type { RaftOptions } from '../options.ts';

/**
 * The leader's replication state for one peer. It applies to one storage (incarnation) and one process run
 * (boot) of the peer, and is reset when the peer restarts.
 * Invariant: matchIndex < nextIndex.
 */
export interface Progress {
  /** The peer as it is listed in the current configuration. */
  member: Member;
  /**
   * The peer's boot number, which increases at each restart. Null until a message from the peer has arrived.
   */
  boot: number | null;
  /**
   * How the leader replicates to the peer.
   *
   * - `probe`: one append at a time, to find where the logs match.
   * - `replicate`: appends are pipelined.
   * - `snapshot`: the peer needs compacted entries, so it is sent a snapshot instead of appends.
   */
  mode: 'probe' | 'replicate' | 'snapshot';
  /**
   * The peer's log matches the leader's and is durable up to this index. It never decreases until the peer
   * restarts.
   */
  matchIndex: Index;
  /**
   * The highest matchIndex that this peer reached before its latest restart. If it now holds fewer entries,
   * its disk was rolled back.
   */
  earlierMatchIndex: Index;
  /**
   * Set while the peer's heartbeat responses report less than `matchIndex`: that index and the latest round, at the time
   * of the first such response. See `detectRepeatedBoot`.
   */
  regression?: { readonly matchIndex: Index; readonly round: number } | undefined;
  /**
   * The index of the next entry to send. It advances optimistically in `replicate` mode, and is the index
   * after the snapshot in `snapshot` mode.
   */
  nextIndex: Index;
  /**
   * The flow-control window: the appends that were sent but are not yet durable on the peer, oldest first. In
   * `replicate` mode they cover every entry between `matchIndex` and `nextIndex`. The list is empty in other
   * modes.
   */
  inflight: { readonly lastIndex: Index; readonly bytes: number; readonly round: number }[];
  inflightBytes: number;
  /**
   * The number of the latest heartbeat round when the leader sent its unanswered probe (an append that tests
   * where the logs match), or null if there is no such probe. The next probe is sent after the peer responds
   * to this one or acknowledges a later round.
   */
  probeRound: number | null;
  /**
   * Whether entries sent to the peer may have been lost: it acknowledged a heartbeat round but lacks entries
   * sent before that round. They could also still be on a slow link. To find out, the leader sends an empty
   * append, which queues behind them, so any entries still missing when it arrives are lost.
   */
  inDoubt: boolean;
  /** The latest heartbeat round that the peer has acknowledged, or 0 if there is none. */
  answeredRound: number;
  /** The send time of the latest heartbeat round that the peer has acknowledged, or null if it is unknown. */
  contactAt: number | null;
  /**
   * The time until which the peer will not vote for another candidate, on the leader's clock and allowing for
   * drift. Null if it is unknown or leases are disabled.
   */
  promisedUntil: number | null;
  /**
   * A timestamp from one of the peer's heartbeat responses. Once a quorum has acknowledged a later heartbeat
   * round, the leader echoes the timestamp to the peer, which uses it to bound the staleness of its reads.
   * Null if no timestamp is waiting, in which case the one in the peer's next response is stored.
   */
  stamped: PendingStamp | null;
  /**
   * The timestamp and commit index to include in the next heartbeat to the peer, with which the peer bounds
   * the staleness of its local reads.
   */
  provenFreshness: ProvenFreshness | null;
  /**
   * Whether the peer's latest heartbeat response reported a nearly full disk. The leader then stops sending
   * it ordinary entries.
   */
  nearlyFull: boolean;
  /** The id of the pending request to load old entries from the storage for this peer, or null. */
  loading: RequestId | null;
  /** The snapshot transfer to the peer in `snapshot` mode, or null in other modes. */
  transfer: SnapshotTransfer | null;
  /**
   * The time at which a peer that has installed a snapshot last made progress on the log entries that follow
   * it. Null unless the peer is catching up on those entries.
   */
  recoveringAt: number | null;
  /**
   * The state of notifying the peer of its removal from the cluster. Null as long as the current
   * configuration lists the peer.
   */
  departing: Departing | null;
  /**
   * The entries that callers on the peer are waiting for, such as those that it forwarded to this leader, or null
   * if there are none. To keep the wait short, the leader reports their commitment immediately instead of in the next
   * heartbeat.
   */
  awaited: { readonly from: Index; readonly to: Index } | null;
}

/**
 * A timestamp from a follower's heartbeat response, and the first heartbeat round that the leader starts
 * after receiving it. Once a quorum acknowledges that round, the leader knows that it was still the leader
 * when the follower took the timestamp.
 */
export interface PendingStamp {
  readonly boot: number;
  readonly stamp: number;
  readonly round: number;
}

/** The state of a snapshot transfer to one peer; see snapshot-transfer.ts. */
export interface SnapshotTransfer {
  readonly snapshot: SnapshotMeta;
  /**
   * Whether this snapshot transfer is a first attempt or a restart. The `snapshot-transfer` event reports
   * this when the peer first responds, unless the peer already has part of the snapshot.
   */
  readonly begins: 'begun' | 'restarted';
  /**
   * The offset up to which the peer has written the snapshot. Null until the peer first reports it; no data
   * is sent before then.
   */
  acknowledgedOffset: number | null;
  /** The offset of the next chunk to send; `acknowledgedOffset <= nextOffset <= snapshot.size`. */
  nextOffset: number;
  /**
   * The snapshot chunks that the peer has not acknowledged, oldest first, each with the number of the latest
   * heartbeat round at the time it was sent.
   */
  inflight: { readonly endOffset: number; readonly round: number }[];
  /**
   * Whether snapshot chunks may have been lost, because the peer acknowledged a heartbeat sent after them but
   * not the chunks. The leader then asks the peer how much of the snapshot it has.
   */
  inDoubt: boolean;
  /**
   * Set after a snapshot chunk was lost. The leader then sends one chunk at a time until one is acknowledged.
   */
  cautious: boolean;
  /**
   * The latest heartbeat round at the time the leader last asked the peer how much of the snapshot it has.
   * The leader asks again only after the peer has acknowledged a later round. Null if it may ask now.
   */
  askedRound: number | null;
  /** The snapshot chunk that is being read from the leader's storage, or null. */
  loading: { readonly loadId: RequestId; readonly offset: number; readonly length: number } | null;
  /** The time at which the peer last made progress in receiving the snapshot. */
  progressAt: number;
}

/** The state of a removed peer. It is sent the log up to the entry that removes it, and no later entries. */
export interface Departing {
  /** The index of the configuration entry that removes the peer. */
  readonly index: Index;
  /**
   * The time at which the leader stops sending to a removed peer, even if the peer has not learned of its
   * removal.
   */
  readonly until: number;
  /**
   * The first heartbeat round that told a removed peer that its removal is committed, or null if none has
   * yet.
   */
  toldRound: number | null;
}

/** Returns the leader's progress for `member`, or undefined if no peer has that id and incarnation. */
export function progressOf(
  { progress: peers }: { readonly progress: readonly Progress[] },
  member: MemberId,
): Progress | undefined {
  for (const progress of peers) if (sameMember(progress.member, member)) return progress;
  return undefined;
}

export function newProgress(member: Member, boot: number | null, nextIndex: Index): Progress {
  return {
    member,
    boot,
    mode: 'probe',
    matchIndex: 0,
    earlierMatchIndex: 0,
    nextIndex,
    inflight: [],
    inflightBytes: 0,
    probeRound: null,
    inDoubt: false,
    answeredRound: 0,
    contactAt: null,
    promisedUntil: null,
    stamped: null,
    provenFreshness: null,
    nearlyFull: false,
    loading: null,
    transfer: null,
    recoveringAt: null,
    departing: null,
    awaited: null,
  };
}

/** Records that the peer waits for the entry at `index`, so that the leader notifies it of the commit at once. */
export function recordAwaited(progress: Progress, index: Index): void {
  const { from = index, to = index } = progress.awaited ?? {};
  progress.awaited = { from: Math.min(from, index), to: Math.max(to, index) };
}

/**
 * Resets the leader's replication state for a peer that has restarted, because the peer may have lost entries
 * that were not durable. The record of which heartbeats it has acknowledged remains valid, and is kept.
 */
export function restartProgress(progress: Progress, boot: number, nextIndex: Index): void {
  progress.boot = boot;
  progress.earlierMatchIndex = Math.max(progress.earlierMatchIndex, progress.matchIndex);
  progress.matchIndex = 0;
  if (progress.regression !== undefined) progress.regression = undefined;
  progress.recoveringAt = null;
  progress.stamped = null;
  progress.provenFreshness = null;
  progress.nearlyFull = false;
  progress.awaited = null;
  becomeProbe(progress, nextIndex);
}

/**
 * Switches a peer to `probe` mode, in which the leader sends one append at a time to find where the logs
 * match. Every mode change goes through this function, which clears the record of in-flight appends so that
 * stale ones cannot block the new mode.
 */
export function becomeProbe(progress: Progress, nextIndex: Index): void {
  progress.mode = 'probe';
  progress.nextIndex = nextIndex > progress.matchIndex ? nextIndex : progress.matchIndex + 1;
  progress.probeRound = null;
  progress.inDoubt = false;
  progress.inflight = [];
  progress.inflightBytes = 0;
  progress.loading = null;
  progress.transfer = null;
}

/** Switches to pipelined replication once the logs are known to match up to `verifiedIndex`. */
export function becomeReplicate(leader: WindowOwner, progress: Progress, verifiedIndex: Index): void {
  becomeProbe(progress, verifiedIndex + 1);
  progress.mode = 'replicate';
  recordVerified(leader, progress, verifiedIndex);
}

/**
 * Records that the peer has received the entries up to `verifiedIndex`, durable or not, and keeps them in the
 * flow-control window until they are durable. A message loss clears the window, so without this, each loss
 * would let another full window through to a peer whose disk is stalled.
 *
 * The size of entries that are no longer cached is unknown, so they are assumed to fill the window. They were
 * evicted because a lot of data followed them, and the peer will report when they are durable.
 */
export function recordVerified(leader: WindowOwner, progress: Progress, verifiedIndex: Index): void {
  const { log, options, lastRound } = leader;
  const lastSent = progress.inflight[progress.inflight.length - 1]?.lastIndex ?? progress.matchIndex;
  if (verifiedIndex <= lastSent) return;
  const bytes =
    lastSent + 1 < firstCachedIndex(log)
      ? Math.max(0, options.inflightBytesMax - progress.inflightBytes)
      : bytesBetween(log, lastSent, verifiedIndex);
  // The peer has received every in-flight append, and further entries too. Add those entries to the record of
  // the last append, because a separate record would count against `inflightMessagesMax`.
  const last = progress.inflight.pop();
  progress.inflightBytes -= last?.bytes ?? 0;
  recordSent(progress, { lastIndex: verifiedIndex, bytes: bytes + (last?.bytes ?? 0), round: lastRound });
}

interface WindowOwner {
  readonly log: LogState;
  readonly options: RaftOptions;
  readonly lastRound: number;
}

export function becomeSnapshot(progress: Progress, transfer: SnapshotTransfer): void {
  becomeProbe(progress, transfer.snapshot.index + 1);
  progress.mode = 'snapshot';
  progress.transfer = transfer;
}

/**
 * Returns whether the limits on in-flight messages and bytes allow another append to the peer. An append is
 * allowed while any bytes remain, so the last one may exceed the byte limit.
 */
export function windowHasCapacity(progress: Progress, options: RaftOptions): boolean {
  return (
    progress.inflight.length < options.inflightMessagesMax &&
    progress.inflightBytes < options.inflightBytesMax
  );
}

/** Records that an append with entries up to `lastIndex` was sent. */
export function recordSent(
  progress: Progress,
  sent: { readonly lastIndex: Index; readonly bytes: number; readonly round: number },
): void {
  progress.nextIndex = sent.lastIndex + 1;
  progress.inflight.push(sent);
  progress.inflightBytes += sent.bytes;
}

/**
 * Records that the peer has durably stored all entries up to `matchIndex`. Returns false if that was already
 * known.
 */
export function recordMatch(progress: Progress, matchIndex: Index): boolean {
  if (matchIndex <= progress.matchIndex) return false;
  progress.matchIndex = matchIndex;
  if (progress.nextIndex <= matchIndex) progress.nextIndex = matchIndex + 1;
  let oldest = progress.inflight[0];
  while (oldest !== undefined && oldest.lastIndex <= matchIndex) {
    progress.inflightBytes -= oldest.bytes;
    progress.inflight.shift();
    oldest = progress.inflight[0];
  }
  return true;
}
