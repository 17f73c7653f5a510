import type { RaftEvent } from './event.ts';
import type { MemberId, RequestId } from './identity.ts';
import type { Entry, Index, Term } from './log/entry.ts';
import type { SnapshotMeta } from './log/snapshot.ts';
import type { Configuration } from './membership/configuration.ts';
import type { Envelope } from './message.ts';

/**
 * An action, such as a disk write or sending a message, that the Raft core asks its caller to perform.
 * Effects are plain data, collected with `takeEffects()`. Different kinds of effect may be performed in any
 * order.
 */
export type Effect =
  | WriteEffect
  | SendEffect
  | ApplyEffect
  | LoadEffect
  | LoadSnapshotEffect
  | ReceiveSnapshotEffect
  | AbandonSnapshotEffect
  | RestoreEffect
  | ReadGrantedEffect
  | EventEffect;

/** The state that must survive a crash, apart from the log (paper, figure 2: persistent state). */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
  /**
   * The last log position that this replica may have acknowledged before its disk lost entries. Present only
   * until the log has been recovered up to that position.
   */
  readonly missing?: MissingEntries;
}

/**
 * The last log position that a replica may have acknowledged before its disk lost some of the entries up to
 * that position; see replication/damage.ts.
 */
export interface MissingEntries {
  readonly term: Term;
  /**
   * The index of the last entry that the replica may have acknowledged before its log was damaged. Null if
   * the index is unknown; the sibling field `term` is then still an upper bound on the terms in which the
   * replica acknowledged entries.
   */
  readonly index: Index | null;
}

/**
 * One atomic write. Submit writes to the storage immediately and in order; several may be in flight. Call
 * `persisted(writeId)` when the write is durable, or `writeFailed` if it fails.
 */
export interface WriteEffect {
  readonly kind: 'write';
  readonly writeId: RequestId;
  readonly hardState?: HardState;
  /** If set, truncate the log before appending: remove this entry and all later ones. */
  readonly cutFrom?: Index;
  /** Consecutive entries to append at the end of the log, after any truncation. May be empty. */
  readonly entries: readonly Entry[];
  /**
   * The new compaction point. A durable snapshot covers all entries up to its `index`, and the log now begins
   * after it. If the log ends before that index or has a different term there, discard the entire log. A
   * write that sets `floor` has no entries.
   */
  readonly floor?: LogFloor;
}

/**
 * The compaction point of a log: a snapshot covers all entries up to `index`, and the log begins after it.
 * Index and term are 0 if the log was never compacted.
 */
export interface LogFloor {
  readonly index: Index;
  readonly term: Term;
  /** The cluster configuration in effect at the compaction point, or null if the log was never compacted. */
  readonly configuration: Configuration | null;
}

/** A message that can be sent immediately, without waiting for any write. */
export interface SendEffect {
  readonly kind: 'send';
  readonly envelope: Envelope;
}

/**
 * A range of committed entries to apply, `from` to `to` inclusive. Entries that the core no longer caches are
 * durable, so read them from the storage. Call `applied(to)` when done; the core issues the next range only
 * after that.
 */
export interface ApplyEffect {
  readonly kind: 'apply';
  readonly from: Index;
  readonly to: Index;
}

/**
 * A request to read log entries from the storage, for a peer that needs entries that the leader no longer
 * caches in memory. Pass the entries to `Raft.loaded`.
 */
export interface LoadEffect {
  readonly kind: 'load';
  readonly loadId: RequestId;
  readonly from: Index;
  /**
   * The last index to read, inclusive. The storage may return fewer entries, but must return at least one.
   */
  readonly to: Index;
  readonly bytesMax: number;
}

/**
 * A request to read part of a local snapshot so that it can be sent to a peer. Respond with `snapshotLoaded`.
 */
export interface LoadSnapshotEffect {
  readonly kind: 'load-snapshot';
  readonly loadId: RequestId;
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly length: number;
}

/**
 * The next chunk of a snapshot received from the leader, to be written to the storage. The first chunk of a
 * transfer has offset 0, and the others follow without gaps. Call `snapshotWritten` when ready for the next
 * chunk.
 *
 * After the last chunk, which ends at `snapshot.size`, verify the complete snapshot, make it durable, and
 * call `snapshotStored`. Call `snapshotFailed` if the content does not match `snapshot`. Report a disk error
 * as a failed write.
 */
export interface ReceiveSnapshotEffect {
  readonly kind: 'receive-snapshot';
  readonly transferId: RequestId;
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly data: Uint8Array;
}

/**
 * Ends an incomplete snapshot transfer. No more chunks will follow, so the partial snapshot can be deleted.
 */
export interface AbandonSnapshotEffect {
  readonly kind: 'abandon-snapshot';
  readonly transferId: RequestId;
}

/**
 * A request to restore the state machine from a stored snapshot that has replaced the log. No entries are
 * being applied when it is issued. Call `restored(snapshot.index)` when done; apply effects resume only after
 * that.
 */
export interface RestoreEffect {
  readonly kind: 'restore';
  readonly snapshot: SnapshotMeta;
}

/**
 * Grants a read that was started with `requestRead`. The read can be served at any time after the state
 * machine has applied `index`. The grant covers only this read: a lease read can be granted before an earlier
 * read that needs a heartbeat round.
 */
export interface ReadGrantedEffect {
  readonly kind: 'read-granted';
  readonly readId: RequestId;
  readonly index: Index;
}

/** An effect that reports an event, for example to logs and metrics. The Raft core expects no response. */
export interface EventEffect {
  readonly kind: 'event';
  readonly event: RaftEvent;
}
