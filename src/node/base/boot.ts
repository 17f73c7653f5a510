import type { ClusterId, ReplicaId } from '../../raft/identity.ts';
import type { Position } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Envelope } from '../../raft/message.ts';
import type { Raft } from '../../raft/raft.ts';
import type { LogStorage, SnapshotStorage, StorageInstance } from '../../storage/contract.ts';
import type { Emit } from './events.ts';
import type { Observation } from './observation.ts';
import type { StateOrphaned } from './persistence.ts';
import type { BootService } from './service.ts';

/**
 * One opening of the storage, and the Raft core built on it. `self.boot` is the boot number, which counts the
 * openings. A failed write ends the boot: the open storage and the core are both discarded.
 */
export interface Boot {
  readonly self: ReplicaId;
  readonly instance: StorageInstance;
  readonly log: LogStorage;
  readonly snapshots: SnapshotStorage;
  readonly core: Raft;
  /**
   * The snapshot from which the state machine was restored when the storage was opened. Null if no restore
   * was needed.
   */
  readonly restoredFrom: SnapshotMeta | null;
  /** The stored position from which a persistent state machine continues. Only the first boot can have one. */
  readonly resumedAt?: Position | null;
  /** The state that a persistent state machine holds although the storage is empty. */
  readonly orphan?: StateOrphaned | null;
  /** The cluster whose entries the state machine applied in earlier boots. The replica must not enter another. */
  readonly appliedCluster?: ClusterId | null;
}

/**
 * Callbacks into the replica's event loop and lifecycle, for the components that live for one boot (one
 * opening of the storage).
 */
export interface BootActions {
  /**
   * Returns true once the storage opening (boot) that these callbacks belong to has ended. The results of
   * work that it started must then be ignored.
   */
  isOver(): boolean;
  /** Feeds an input to the Raft core. Does nothing once this boot (one opening of the storage) has ended. */
  input(feed: (now: number, core: Raft) => void): void;
  send(envelope: Envelope): void;
  observe(observation: Observation): void;
  readonly emit: Emit;
  /**
   * Schedules the Raft core's pending effects (writes, messages, applies) to be executed at the end of this
   * event-loop turn.
   */
  wake(): void;
  /** Has the service's `afterDrain` called after the next batch of effects. It does not cause that batch. */
  schedule(service: BootService): void;
  storageFailed(error: unknown): void;
  /**
   * Restarts the replica as a new server with a new incarnation, which must ask to join.
   *
   * @param quarantineReason - Why the stored data cannot be used. It is null only if the log is empty, and the storage
   *   is then wiped.
   */
  startAfresh(quarantineReason: string | null): void;
  /** Reopens the storage, and replaces the state machine's state with the latest stored snapshot. */
  restoreAndReopen(): void;
  stop(error: unknown): void;
  /**
   * Stops the replica, but first lets it execute the Raft core's pending effects, so that its last messages
   * are sent.
   */
  stopAfterDrain(cause: Error): void;
}
