import type { Disk } from '../../../../src/platform/disk.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import { groupOfLog, logOfPath } from '../../checkers/liveness/log-files.ts';
import { deviceError } from './disk/device.ts';
import type { SimulatedDisk } from './disk/disk.ts';
import type { SimulatedProcess } from './engine/process.ts';
import { GroupFaults } from './group-faults.ts';
import { causesOf } from './storage-faults.ts';

const FAILURE_LATENCY_US = 1_000;

/** The Raft groups of one machine, with their faults and their files. It outlives the machine's processes. */
export class MachineGroups {
  /** The logs that had a snapshot folder when the removal of their group was requested. */
  readonly removedLogs = new Set<string>();
  readonly #faults = new Map<GroupId, GroupFaults>();
  /** The errors of the operations that `failSnapshots` has failed, each with the group that the fault was aimed at. */
  readonly #injected = new WeakMap<Error, GroupId>();
  readonly #disk: SimulatedDisk;

  constructor(disk: SimulatedDisk) {
    this.#disk = disk;
  }

  /** The paths of all files and folders on the machine's disk. */
  get paths(): string[] {
    const { folders, files } = this.#disk.copy();
    return [...folders, ...files.map(([path]) => path)];
  }

  faultsOf(group: GroupId): GroupFaults {
    return this.#faults.getOrInsertComputed(group, () => new GroupFaults());
  }

  /** Returns the group whose `failSnapshots` has caused a failure, if any. */
  originOf(failure: unknown): GroupId | undefined {
    return causesOf(failure).flatMap((error) => this.#injected.get(error) ?? [])[0];
  }

  /** Asks the machine's program to remove a group from its host, and calls `onRemoved` once it has. */
  remove(group: GroupId, onRemoved: () => void): void {
    for (const log of this.paths.flatMap((path) => logOfPath(path) ?? []))
      if (groupOfLog(log) === group) this.removedLogs.add(log);
    this.faultsOf(group).remove(onRemoved);
  }

  /** Makes a new process call `reconcile` whenever a group's replica has to be closed, removed or opened. */
  attach(process: SimulatedProcess, reconcile: (group: GroupId) => void): void {
    for (const [group, faults] of this.#faults) {
      faults.failedOperations = 0;
      faults.onChange = () =>
        process.deliver(`${process.name} manages ${group}`, 'input', () => reconcile(group));
    }
  }

  /** Wraps the disk of one process, so that `failSnapshots` takes effect on it. Open files keep working. */
  withFaults(disk: Disk, process: SimulatedProcess): Disk {
    if (this.#faults.size === 1) return disk;
    const unlessFailing =
      <Rest extends unknown[], T>(operation: (path: string, ...rest: Rest) => Promise<T>) =>
      (path: string, ...rest: Rest): Promise<T> => {
        const log = logOfPath(path);
        const faults = log === null ? undefined : this.#faults.get(groupOfLog(log));
        if (log === null || faults?.snapshotsFail !== true) return operation(path, ...rest);
        faults.failedOperations += 1;
        faults.effects.note('name-failed');
        const label = `${process.name} access '${path}'`;
        const error = deviceError('EIO', label);
        this.#injected.set(error, groupOfLog(log));
        return new Promise((_, reject) => {
          process.schedule(FAILURE_LATENCY_US, label, 'input', () => reject(error));
        });
      };
    return {
      ...disk,
      open: unlessFailing(disk.open),
      list: unlessFailing(disk.list),
      makeDirectory: unlessFailing(disk.makeDirectory),
      rename: unlessFailing(disk.rename),
      remove: unlessFailing(disk.remove),
      removeDirectory: unlessFailing(disk.removeDirectory),
      syncDirectory: unlessFailing(disk.syncDirectory),
    };
  }
}
