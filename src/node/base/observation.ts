import type { WriteEffect } from '../../raft/effect.ts';
import type { RaftEvent } from '../../raft/event.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { RecoveredLog, StorageIdentity } from '../../storage/contract.ts';

/**
 * One action of a replica, reported as it happens so that the fault-injection lab can check the replica's
 * behaviour from outside. The objects are live: read them and copy what you need to keep, but never modify
 * them.
 */
export type Observation =
  /**
   * The storage was opened or reopened with these contents. `appliedIndex` is that of the running state
   * machine.
   */
  | {
      readonly kind: 'opened';
      readonly identity: StorageIdentity;
      readonly recovered: RecoveredLog;
      readonly appliedIndex: Index;
      /** The latest snapshot that the storage holds, if any. */
      readonly snapshot?: SnapshotMeta | null;
    }
  | { readonly kind: 'write'; readonly write: WriteEffect }
  | { readonly kind: 'persisted'; readonly writeId: RequestId }
  | { readonly kind: 'write-failed'; readonly error: unknown }
  | { readonly kind: 'sent'; readonly envelope: Envelope }
  | { readonly kind: 'received'; readonly envelope: Envelope }
  /**
   * The state machine applied one entry. `result` is null for an entry that is not a command, and is the
   * `SessionOutcome` for a session entry.
   */
  | { readonly kind: 'applied'; readonly entry: Entry; readonly result: unknown }
  /** A read that is not `local` was queued. `readId` counts these reads of the node. */
  | { readonly kind: 'read-called'; readonly readId: number; readonly lease: boolean }
  /** The Raft core was asked for a read index, on behalf of one or more reads. */
  | { readonly kind: 'read-requested'; readonly readId: RequestId; readonly lease: boolean }
  | { readonly kind: 'read-granted'; readonly readId: RequestId; readonly index: Index }
  /** The query of a read that is not `local` runs on the state at `index`. */
  | { readonly kind: 'read-answered'; readonly readId: number; readonly index: Index }
  /** A snapshot, taken locally or received from a leader, is durable and verified. */
  | { readonly kind: 'snapshot-stored'; readonly meta: SnapshotMeta; readonly origin: 'taken' | 'received' }
  /** The state machine was restored and now contains exactly this snapshot's state. */
  | { readonly kind: 'restored'; readonly meta: SnapshotMeta }
  /** A repair has discarded the state. The snapshot that is restored next may be behind it. */
  | { readonly kind: 'state-discarded' }
  /** The replica reported that the replicas have diverged, or that it suspects so. */
  | { readonly kind: 'alarm'; readonly reason: string }
  | { readonly kind: 'raft-event'; readonly event: RaftEvent }
  /** The Raft core's state, reported after each batch of its effects has been executed. `proposals`, `reads` and `timed` are internal to the lab. */
  | {
      readonly kind: 'step';
      readonly state: RaftState;
      readonly proposals?: object;
      readonly reads?: object;
      readonly timed?: object;
    }
  | { readonly kind: 'stopped'; readonly error: unknown };

export type Observer = (observation: Observation) => void;
