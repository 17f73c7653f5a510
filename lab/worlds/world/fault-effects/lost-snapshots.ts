import { Retired } from '../../../../src/common/errors.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { Incarnation, NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';

/** The record of one replica's storage, which lasts until the replica becomes a new server. */
interface StorageRecord {
  readonly incarnation: Incarnation;
  /** The index of the last snapshot that the replica has received from a leader. */
  receivedIndex: Index;
  /** Whether the storage has been opened without that snapshot, and without reporting damage. */
  isRolledBack: boolean;
}

/**
 * Finds the replicas whose disks a deleted snapshot file has rolled back.
 *
 * A follower acknowledges a snapshot as soon as the file is durable, which is before its log records the new floor. If the
 * file disappears in between, the storage opens in an earlier, valid state, and only the leader can notice the loss. The
 * deletion of any other snapshot explains no rollback, so that the lab still reports a leader that accuses an intact replica.
 */
export class LostSnapshots {
  /** The machines from which bit rot has taken a whole snapshot file. */
  readonly #rotted = new Set<NodeId>();
  /** The storages of each machine, by the name of their group. */
  readonly #storages = new Map<NodeId, Map<string, StorageRecord>>();

  onFileDeleted(machine: NodeId): void {
    this.#rotted.add(machine);
  }

  observe(machine: NodeId, group: string, observation: Observation): void {
    if (observation.kind !== 'opened' && observation.kind !== 'snapshot-stored') return;
    const storages = this.#storages.getOrInsertComputed(machine, () => new Map<string, StorageRecord>());
    const storage = storages.get(group);
    if (observation.kind === 'snapshot-stored') {
      if (storage && observation.origin === 'received') storage.receivedIndex = observation.meta.index;
      return;
    }
    const { identity, recovered, snapshot } = observation;
    if (storage?.incarnation !== identity.incarnation) {
      storages.set(group, { incarnation: identity.incarnation, receivedIndex: 0, isRolledBack: false });
      return;
    }
    const coveredIndex = Math.max(recovered.floor.index, snapshot?.index ?? 0);
    if (this.#rotted.has(machine) && recovered.damage === null && coveredIndex < storage.receivedIndex)
      storage.isRolledBack = true;
  }

  /** Returns whether a lost snapshot explains why a replica of this machine has stopped with `error`. */
  explains(machine: NodeId, error: unknown): boolean {
    if (!(error instanceof Retired) || error.reason !== 'rolled-back') return false;
    return [...(this.#storages.get(machine)?.values() ?? [])].some(({ isRolledBack }) => isRolledBack);
  }
}
