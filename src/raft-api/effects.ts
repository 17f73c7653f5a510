import type { LogFloor } from '../raft/effect.ts';
import type { NodeId } from '../raft/identity.ts';
import type { Index } from '../raft/log/entry.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import type { Envelope } from '../raft/message.ts';
import type { CoreEntry, CoreHardState } from './stored-state.ts';

/**
 * Something that a `RaftCore` needs done, or reports. Later releases may add reports, so ignore unknown kinds.
 * docs/guide/raft-core.md has a table of all effects.
 */
export type CoreEffect = CoreTask | CoreReport;

/** The effects that must be passed to `complete` once they are done. */
export type CoreTask = WriteTask | LoadTask | ApplyTask | RestoreTask | LoadSnapshotTask | StoreSnapshotTask;

/** Change the storage atomically, after all earlier writes. Complete it once it is durable. */
export interface WriteTask {
  readonly kind: 'write';
  readonly hardState?: CoreHardState | undefined;
  /** First remove the entry with this index, and all later ones. */
  readonly cutFrom?: Index | undefined;
  /** Then append these. */
  readonly entries: readonly CoreEntry[];
  /** Store this compaction point, and remove the entries up to and including its index. */
  readonly floor?: LogFloor | undefined;
}

/**
 * Complete it with the stored entries `from` to `to` inclusive. Stop before their payloads exceed `bytesMax`, but
 * return at least one. Pass null if a later write has removed the first.
 */
export interface LoadTask {
  readonly kind: 'load';
  readonly from: Index;
  readonly to: Index;
  readonly bytesMax: number;
}

/** Apply these committed entries in order. Only one `apply` or `restore` is outstanding at a time. */
export interface ApplyTask {
  readonly kind: 'apply';
  readonly entries: readonly CoreEntry[];
  /** Describes the state after the last of them, for a snapshot of that state. */
  readonly position: Pick<SnapshotMeta, 'index' | 'term' | 'configuration'>;
}

/** Replace the state machine's state with this stored snapshot. */
export interface RestoreTask {
  readonly kind: 'restore';
  readonly snapshot: SnapshotMeta;
}

/** Complete it with these bytes of the snapshot, or with null if no stored snapshot has its digest any more. */
export interface LoadSnapshotTask {
  readonly kind: 'load-snapshot';
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly length: number;
}

/**
 * Store the next chunk of the leader's snapshot, and complete it with true. A chunk at offset 0 replaces any partial
 * snapshot. After the last chunk, first check the digest and make the snapshot durable. If the digest differs,
 * discard the snapshot and pass false.
 */
export interface StoreSnapshotTask {
  readonly kind: 'store-snapshot';
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly isLast: boolean;
}

export type CoreReport =
  /** Send this to `envelope.to` at once. It may be lost, delayed, reordered or duplicated. */
  | { readonly kind: 'send'; readonly envelope: Envelope }
  /** The state machine now reflects every entry that was committed before the call of `read`. */
  | { readonly kind: 'read-ready'; readonly readId: number }
  /** After `superseded`, this replica no longer leads, and the next leader either completes or drops the change. */
  | {
      readonly kind: 'membership-ended';
      readonly changeId: number;
      readonly outcome: 'completed' | 'aborted' | 'superseded';
      readonly reason: string;
    }
  /** After `stepped-down`, `status()` soon names the next leader. Otherwise this replica accepts commands again. */
  | {
      readonly kind: 'leadership-transfer-ended';
      readonly to: NodeId;
      readonly outcome: 'stepped-down' | 'timed-out' | 'not-a-voter-any-more';
    }
  /** A message was ignored, which is normal after an election or a restart. The reason is meant for logs. */
  | { readonly kind: 'message-dropped'; readonly from: NodeId; readonly reason: string };
