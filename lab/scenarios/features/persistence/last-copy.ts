import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { members } from '../../../../src/raft/membership/configuration.ts';
import type { LogPosition, StorageIdentity } from '../../../../src/storage/contract.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';
import { type ShadowState, ShadowStateChecker } from '../../../worlds/checkers/shadow-state.ts';

/** The lab's record of the stored states on one machine. A damaged state counts as what it held before. */
export interface StateCopies {
  /** The index of the state in the database, or 0 if it has none. */
  readonly index: Index;
  /** The highest index of a quarantined state, or 0 if there is none. */
  readonly quarantinedIndex: Index;
}

/**
 * Checks that Kontiki leaves a copy of every acknowledged write when it discards a stored state or restores a snapshot
 * over it, and that it wipes no storage that holds such a write. A copy is a log, a snapshot or a stored state on any
 * machine, even a damaged or quarantined one. A directory that a fault has taken away is no copy. A write
 * counts as acknowledged once a replica
 * has applied it. The checker also requires that no member of a new cluster has a stored state.
 *
 * Does not check: truncation and compaction (leader-completeness and persisted-survives do), or what faults destroy.
 */
export class LastCopy extends ShadowStateChecker implements Checker {
  readonly name = 'last-copy';
  readonly property =
    'Kontiki never deletes the last copy of an acknowledged write, and bootstraps no cluster over a stored state (docs/reference/deletions.md).';
  readonly watches = ['opened', 'write', 'applied'] as const;
  hasExamined = false;
  readonly #machineIds: readonly NodeId[];
  readonly #statesOf: (machine: NodeId) => StateCopies | undefined;
  readonly #writes: LogPosition[] = [];
  readonly #clusters = new Set<string>();
  #quarantinedStorages: ShadowState[] = [];
  /** The machines whose directory has come back, and has not been opened since. It may hold any write. */
  readonly #returned = new Set<NodeId>();
  #replacement: { readonly machines: readonly NodeId[]; readonly index: Index } = { machines: [], index: 0 };

  /** @param statesOf - Returns undefined if the state is in memory. */
  constructor(machineIds: readonly NodeId[], statesOf: (machine: NodeId) => StateCopies | undefined) {
    super();
    this.#machineIds = machineIds;
    this.#statesOf = statesOf;
  }

  /**
   * Call it when the operator replaces the directories of these machines with those of a new cluster. The writes up to
   * `index` are in that cluster, or are given up.
   */
  onClusterReplaced(machines: readonly NodeId[], index: Index): void {
    this.#replacement = { machines, index };
  }

  /** Call it when Kontiki has replaced the stored state of entry `index` with an earlier one, or with none. */
  checkReplacedState(machine: NodeId, index: Index): string | null {
    const write = this.#writes.findLast((one) => one.index <= index);
    return this.#checkRemoval(write, `${machine} deleted its stored state`);
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (world.kind === 'rolled-back') this.#returned.add(replica);
    if (world.kind === 'wiped') {
      this.#returned.delete(replica);
      this.#quarantinedStorages = this.#quarantinedStorages.filter(({ machine }) => machine !== replica);
    }
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'opened') return this.#checkOpened(replica, observation.identity);
    if (observation.kind === 'write') return this.#checkBootstrap(replica, observation.write.entries[0]);
    if (observation.kind !== 'applied') return null;
    const { kind, index, term } = observation.entry;
    if ((kind === 'command' || kind === 'session') && index > (this.#writes.at(-1)?.index ?? 0))
      this.#writes.push({ index, term });
    return null;
  }

  /** A fault that wipes a disk also removes its shadow state, so any other new incarnation is Kontiki's doing. */
  #checkOpened(machine: NodeId, { incarnation, putAside }: StorageIdentity): string | null {
    this.#returned.delete(machine);
    const before = this.shadows.of(machine);
    if (before === null || before.identity.incarnation === incarnation) return null;
    if (putAside !== undefined) {
      this.#quarantinedStorages.push(before);
      this.hasExamined = true;
      return null;
    }
    const write = this.#writes.findLast(({ index, term }) => before.holds(index, term));
    if (write === undefined || write.index <= this.#replacement.index) return null;
    return `${machine} wiped its storage, which held the acknowledged entry ${write.index}, instead of quarantining it`;
  }

  #checkBootstrap(machine: NodeId, entry: Entry | undefined): string | null {
    if (entry?.kind !== 'configuration' || this.#clusters.has(entry.clusterId)) return null;
    this.#clusters.add(entry.clusterId);
    for (const { id } of members(entry.configuration)) {
      const index = this.#statesOf(id)?.index ?? 0;
      if (index > 0)
        return `${machine} bootstrapped a new cluster, although its member ${id} has the stored state of entry ${index}`;
    }
    return null;
  }

  /** Only the last write of a removed copy is checked, because a copy of that write has the earlier ones too. */
  #checkRemoval(write: LogPosition | undefined, removal: string): string | null {
    if (write === undefined || write.index <= this.#replacement.index) return null;
    this.hasExamined = true;
    const { index, term } = write;
    const storages = [...this.#machineIds.map((id) => this.shadows.of(id)), ...this.#quarantinedStorages];
    const states = this.#machineIds.flatMap((id) => this.#statesOf(id) ?? []);
    const exists = (storage: ShadowState | null): storage is ShadowState =>
      storage !== null && !this.#replacement.machines.includes(storage.machine);
    const hasCopy =
      this.#returned.size > 0 ||
      storages.filter(exists).some((storage) => storage.holds(index, term)) ||
      states.some((state) => Math.max(state.index, state.quarantinedIndex) >= index);
    return hasCopy ? null : `${removal}, which held the last copy of the acknowledged entry ${index}`;
  }
}
