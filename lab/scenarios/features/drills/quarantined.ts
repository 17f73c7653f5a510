import { dirname } from 'node:path/posix';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { StoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import { entriesIn } from '../../../../src/storage/offline/found-entries.ts';
import { type GroupInspection, inspectDirectory } from '../../../../src/storage/offline/inspection.ts';
import { withStoppedDirectory } from '../../../../src/storage/offline/stopped-directory.ts';
import { hasFault, isRedundant } from '../../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { isQuarantined } from '../../../worlds/checkers/liveness/log-files.ts';
import { ShadowStates } from '../../../worlds/checkers/shadow-state.ts';
import type { KvCluster } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { DIRECTORY } from '../../../worlds/world/simulated/machine.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { OfflineOperator } from './offline-operator.ts';

/** Whether a replica of the first group may quarantine its storage, and then keeps that copy until the run ends. */
export function keepsQuarantines(scenario: Scenario): boolean {
  const { workload, timeline } = scenario;
  // A service's directory is replaced by its last checks, and a host deletes the copies of a group that leaves it.
  if (workload.service?.alone || workload.placement !== undefined) return false;
  return hasFault(scenario, 'old-volume') || timeline.some(({ fault }) => 'places' in fault);
}

/**
 * Opens what the replicas of the first group have quarantined, as `kontiki inspect` would. A copy must still hold every
 * entry that was durable when its replica gave it up.
 *
 * Does not check: a copy on a disk whose log, snapshots or identity a fault has damaged, or a quarantined state.
 */
export class QuarantinedLogs {
  hasExamined = false;
  readonly #shadows = new ShadowStates();
  /** The last durable entry of each machine's latest quarantined log. */
  readonly #ends = new Map<NodeId, Index>();
  readonly #damaged = new Set<NodeId>();

  observe(world: WorldObservation): void {
    const { replica } = world;
    if (world.kind === 'wiped' || world.kind === 'rolled-back') this.#ends.delete(replica);
    if (world.kind === 'rotted' && world.what !== 'hard-state' && !isRedundant(world.what))
      this.#damaged.add(replica);
    if (world.kind === 'replica' && world.observation.kind === 'opened') {
      const { incarnation, putAside } = world.observation.identity;
      const before = this.#shadows.of(replica);
      if (before !== null && putAside !== undefined && before.identity.incarnation !== incarnation)
        this.#ends.set(replica, before.durableEnd);
    }
    this.#shadows.observe(world);
  }

  /** Describes a quarantined log that has lost entries, or returns null. */
  async findIncomplete(cluster: KvCluster, random: SimulatedRandom): Promise<string | null> {
    const operator = new OfflineOperator(random, false);
    for (const [id, end] of this.#ends) {
      if (this.#damaged.has(id)) continue;
      const disk = cluster.machine(id).copyDisk();
      const copies = disk.files.folders.filter((path) => isQuarantined(path) && dirname(path) === DIRECTORY);
      let found = 0;
      for (const directory of [DIRECTORY, ...copies]) {
        const { value } = await operator.run(disk, (platform) => lastQuarantinedIndex(platform, directory));
        found = Math.max(found, value);
      }
      this.hasExamined = true;
      if (found < end)
        return `${id} quarantined a log that held entry ${end}, but its quarantined copies can be read only up to entry ${found}`;
    }
    return null;
  }
}

/** A lone replica moves its storage into a folder, and a host leaves the log of a group in place. */
async function lastQuarantinedIndex(platform: StoragePlatform, directory: string): Promise<Index> {
  const options = { platform, scratch: '/scratch' };
  const { groups } = await inspectDirectory(directory, { ...options, decode: false });
  const isCopy = ({ group, record }: GroupInspection): boolean =>
    (record?.group ?? group) === firstGroup && (directory !== DIRECTORY || record?.use === 'aside');
  return withStoppedDirectory(directory, options, async (stopped) => {
    let last = 0;
    if (stopped.identity === null) return last;
    for (const { group, snapshots } of groups.filter(isCopy)) {
      let end = snapshots.findLast(({ damage }) => damage === null)?.index ?? 0;
      for await (const found of entriesIn(stopped, group, { from: end + 1, to: Number.MAX_SAFE_INTEGER }))
        if (found.kind === 'entry' && found.entry.index === end + 1) end += 1;
      last = Math.max(last, end);
    }
    return last;
  });
}
