import type { Context } from '../context.ts';
import { drop, nextRequestId, send } from '../context.ts';
import type { ReplicaId, RequestId } from '../identity.ts';
import { advanceCommitIndex } from '../log/applying.ts';
import { quorumCommitIndex } from '../log/commitment.ts';
import type { Entry, Index } from '../log/entry.ts';
import { entryBytes } from '../log/entry-size.ts';
import { cachedBatch, firstCachedIndex, lastIndexNotAfterTerm, termAt } from '../log/log.ts';
import { trimCache } from '../log/log-changes.ts';
import { isVoter } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import type { AppendEntriesResponse, AppendRejected } from '../message.ts';
import { proveAlone } from '../reads/freshness.ts';
import type { RaftState } from '../state.ts';
import { lastIndexForNearlyFull } from './disk-space.ts';
import type { Progress } from './progress.ts';
import {
  becomeProbe,
  becomeReplicate,
  progressOf,
  recordMatch,
  recordSent,
  recordVerified,
  windowHasCapacity,
} from './progress.ts';
import { hasLostAcknowledgedEntries, sendRollbackNotice } from './rollback-detection.ts';
import { beginTransfer, endTransferAt, sendSnapshots } from './snapshot-transfer.ts';

/**
 * The leader's side of log replication (paper 5.3). `replicate` runs in every `takeEffects()` call and sends
 * each peer as much as its flow-control window allows. The response handlers below only update the peer's
 * progress.
 */
export function replicate(context: Context): void {
  const { state } = context;
  for (const progress of state.progress) {
    if (progress.nearlyFull && lastIndexForNearlyFull(state) === null) continue;
    // A peer that needs compacted entries must be sent a snapshot. That is not worth doing for a removed
    // peer.
    if (progress.mode !== 'snapshot' && progress.nextIndex <= state.log.floorIndex) {
      if (progress.departing !== null) continue;
      beginTransfer(state, progress);
    }
    if (progress.mode === 'probe') sendProbe(context, progress);
    else if (progress.mode === 'replicate') {
      const { nextIndex } = progress;
      if (nextIndex <= state.log.lastIndex || progress.inDoubt) sendEntries(context, progress);
      if (progress.awaited !== null)
        notifyForwarderOfCommit(context, progress, progress.nextIndex > nextIndex);
    }
  }
  sendSnapshots(context);
}

/**
 * Sends the commit index to a peer as soon as the proposals that it forwarded to this leader are committed,
 * so that its callers need not wait for the next heartbeat.
 *
 * @param hasSentAppend - Whether an append with the current commit index has just been sent to the peer.
 */
function notifyForwarderOfCommit(context: Context, progress: Progress, hasSentAppend: boolean): void {
  const { awaited } = progress;
  const { commitIndex } = context.state;
  if (awaited === null || commitIndex < awaited.from) return;
  if (!hasSentAppend) sendAppend(context, progress, []);
  progress.awaited = awaited.to > commitIndex ? { from: commitIndex + 1, to: awaited.to } : null;
}

/** Handles an AppendEntries response. The caller has checked that its term is the current term. */
export function handleAppendEntriesResponse(
  context: Context,
  from: ReplicaId,
  message: AppendEntriesResponse,
): void {
  const { state } = context;
  if (state.role !== 'leader') {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  const progress = progressOf(state, from);
  if (progress === undefined) drop(context, from.id, 'not-a-member');
  else if (!message.accepted) onRejected(context, from, progress, message);
  else if (message.verifiedIndex > state.log.lastIndex) drop(context, from.id, 'malformed');
  else onAcknowledged(context, progress, message);
}

/** Updates a peer's progress from the indexes in its AppendEntries or heartbeat response. */
export function onAcknowledged(
  context: Context,
  progress: Progress,
  { matchIndex, verifiedIndex }: { readonly matchIndex: Index; readonly verifiedIndex: Index },
): void {
  if (recordMatch(progress, matchIndex)) {
    const { state } = context;
    // A peer that is catching up on the entries after a snapshot has finished doing so once it has all
    // committed entries.
    if (progress.recoveringAt !== null)
      progress.recoveringAt = matchIndex < state.commitIndex ? state.now : null;
    advanceCommit(context);
  }
  if (progress.mode === 'snapshot') {
    endTransferAt(context, progress, { matchIndex, verifiedIndex });
    return;
  }
  // In probe mode the leader is testing whether the peer's log matches its own at nextIndex - 1. A
  // `verifiedIndex` at or above that index shows that it does.
  if (progress.mode === 'probe' && verifiedIndex >= progress.nextIndex - 1) {
    becomeReplicate(context.state, progress, verifiedIndex);
  } else if (progress.mode === 'replicate') {
    recordVerified(context.state, progress, verifiedIndex);
  }
}

/**
 * Recomputes the leader's commit index. Call it whenever a match index may have changed, including the
 * leader's own.
 */
export function advanceCommit(context: Context): void {
  const { state } = context;
  if (state.commitIndex === state.log.lastIndex) return;
  const commitIndex = quorumCommitIndex(state);
  if (commitIndex <= state.commitIndex) return;
  proveAlone(state);
  advanceCommitIndex(context, commitIndex);
  trimCache(state);
}

/**
 * Sends a peer the entries that were loaded from the storage for it. Their indexes and terms are first
 * checked against the in-memory log, so that a disk that returns the wrong entries cannot spread them to
 * other replicas.
 */
export function onLoaded(context: Context, loadId: RequestId, entries: readonly Entry[] | null): void {
  const { state } = context;
  const progress = state.progress.find(
    ({ loading }) => loading?.sequence === loadId.sequence && loading.boot === loadId.boot,
  );
  if (progress === undefined) return;
  progress.loading = null;
  if (entries === null || !matchesLog(state, progress.nextIndex, entries)) {
    // The entries could not be read from the storage. Retry after the peer's next heartbeat response instead
    // of immediately, because the disk may keep failing for a while.
    becomeProbe(progress, progress.nextIndex);
    progress.probeRound = state.lastRound;
    return;
  }
  sendAppend(context, progress, entries);
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  recordSent(progress, { lastIndex: progress.nextIndex + entries.length - 1, bytes, round: state.lastRound });
}

/**
 * Handles a failed consistency check: the peer's log conflicts at `rejectedIndex` or ends before it. The
 * leader moves nextIndex back as far as the hint and its own log allow, but never to or below matchIndex. See
 * `lastIndexNotAfterTerm` for the argument.
 */
function onRejected(context: Context, from: ReplicaId, progress: Progress, message: AppendRejected): void {
  const { state } = context;
  if (message.incomplete) progress.earlierMatchIndex = 0;
  if (progress.mode === 'snapshot') return;
  const stale =
    progress.mode === 'probe'
      ? message.rejectedIndex !== progress.nextIndex - 1
      : message.rejectedIndex <= progress.matchIndex || message.rejectedIndex >= progress.nextIndex;
  if (stale) return;
  if (hasLostAcknowledgedEntries(progress, message)) sendRollbackNotice(context, from);
  const agreement = lastIndexNotAfterTerm(state.log, message.hintIndex, message.hintTerm).index;
  becomeProbe(progress, agreement < message.rejectedIndex ? agreement + 1 : message.rejectedIndex);
}

function sendProbe(context: Context, progress: Progress): void {
  const { log, options, lastRound } = context.state;
  if (progress.probeRound !== null || progress.nextIndex <= log.floorIndex) return;
  // A probe (an append that tests where the logs match) can carry cached entries. None are loaded from the
  // storage for it, because it may well be rejected.
  const endIndex = lastIndexToSend(context.state, progress);
  const batch = progress.inDoubt
    ? null
    : cachedBatch(log, progress.nextIndex, options.messageBytesMax, endIndex);
  sendAppend(context, progress, batch?.entries ?? []);
  progress.probeRound = lastRound;
}

function sendEntries(context: Context, progress: Progress): void {
  const { state } = context;
  const { log, options } = state;
  const endIndex = lastIndexToSend(state, progress);
  while (
    progress.nextIndex <= endIndex &&
    progress.loading === null &&
    windowHasCapacity(progress, options)
  ) {
    const batch = cachedBatch(log, progress.nextIndex, options.messageBytesMax, endIndex);
    if (batch === null) {
      load(context, progress);
      return;
    }
    sendAppend(context, progress, batch.entries);
    const lastIndex = progress.nextIndex + batch.entries.length - 1;
    recordSent(progress, { lastIndex, bytes: batch.bytes, round: state.lastRound });
  }
  if (!progress.inDoubt || progress.probeRound !== null) return;
  // Entries sent to this peer may have been lost, so send an empty append to find out. The peer rejects it if
  // it lacks any of the earlier entries.
  sendAppend(context, progress, []);
  progress.probeRound = state.lastRound;
}

/**
 * Returns the last index that the leader may send to a peer. A removed peer gets the log only up to the entry
 * that removes it.
 *
 * A learner gets only committed entries, to avoid this deadlock:
 *
 * 1. The learner receives the last entry of a leader that then fails, and no voter has that entry.
 * 2. The voters' logs hold an uncommitted configuration that makes the learner a voter, so they may need its
 *   vote. By its own log it is still a learner, so it does not campaign.
 * 3. Its log is more up-to-date than theirs, so it refuses every candidate forever (paper 5.4.1).
 *
 * The restriction does not delay the learner's state machine, which applies only committed entries anyway.
 */
function lastIndexToSend(state: RaftState, { departing, nearlyFull, member }: Progress): Index {
  const isLearner = !isVoter(currentConfiguration(state), member);
  const endIndex = departing?.index ?? (isLearner ? state.commitIndex : state.log.lastIndex);
  return nearlyFull ? Math.min(endIndex, lastIndexForNearlyFull(state) ?? 0) : endIndex;
}

function sendAppend(context: Context, progress: Progress, entries: readonly Entry[]): void {
  const { state } = context;
  const prevLogIndex = progress.nextIndex - 1;
  send(context, progress.member, {
    kind: 'AppendEntries',
    term: state.hardState.term,
    prevLogIndex,
    prevLogTerm: termAt(state.log, prevLogIndex) ?? 0,
    entries,
    leaderCommit: state.commitIndex,
  });
}

function load(context: Context, progress: Progress): void {
  const { state } = context;
  const lastUncached = firstCachedIndex(state.log) - 1;
  const loadId = nextRequestId(state);
  progress.loading = loadId;
  context.effects.push({
    kind: 'load',
    loadId,
    from: progress.nextIndex,
    to: Math.min(lastUncached, lastIndexToSend(state, progress)),
    bytesMax: state.options.messageBytesMax,
  });
}

/**
 * Returns whether loaded entries are still in the log. The entry at the compaction point is not: its term is
 * known, but that of its predecessor, which AppendEntries must carry, is not.
 */
function matchesLog(state: RaftState, from: Index, entries: readonly Entry[]): boolean {
  return (
    from > state.log.floorIndex &&
    entries.length > 0 &&
    entries.every(
      (entry, position) => entry.index === from + position && termAt(state.log, entry.index) === entry.term,
    )
  );
}
