import type { Disk } from '../../../src/platform/disk.ts';
import type { GroupId } from '../../../src/raft/identity.ts';
import { groupOfLog, logOfPath } from '../../checkers/hosts/log-files.ts';
import { Holds } from '../holds.ts';
import { deviceError } from './disk/device.ts';
import type { SimulatedProcess } from './engine/process.ts';

/**
 * The faults of one group's replica on one machine. They outlive the machine's processes, so a program that
 * restarts still keeps the replica closed, and repeats a removal that it had not finished.
 */
export class GroupFaults {
  /** Called when the replica has to be closed, removed or opened. The machine's current process sets it. */
  onChange: () => void = () => {};
  /** The number of disk operations that `failSnapshots` has failed. */
  failedOperations = 0;
  readonly #closed = new Holds(() => this.onChange());
  readonly #snapshotsFail = new Holds(() => {});
  #onRemoved: (() => void)[] = [];

  get isKeptClosed(): boolean {
    return this.#closed.held;
  }

  get isRemovalDue(): boolean {
    return this.#onRemoved.length > 0;
  }

  get snapshotsFail(): boolean {
    return this.#snapshotsFail.held;
  }

  get isHealthy(): boolean {
    return !this.isKeptClosed && !this.isRemovalDue && !this.snapshotsFail;
  }

  /** Keeps the replica closed until the returned function is called. */
  keepClosed(): () => void {
    const release = this.#closed.take();
    this.onChange();
    return release;
  }

  /** Asks the program to remove the replica from its host, and calls `onRemoved` once it has. */
  remove(onRemoved: () => void): void {
    this.#onRemoved.push(onRemoved);
    this.onChange();
  }

  removed(): void {
    for (const onRemoved of this.#onRemoved.splice(0)) onRemoved();
  }

  /** Fails the operations on the replica's snapshot folder until the returned function is called. */
  failSnapshots(): () => void {
    return this.#snapshotsFail.take();
  }
}

const FAILURE_LATENCY_US = 1_000;

/** Wraps a disk so that `failSnapshots` takes effect. Files that are already open keep working. */
export function withGroupFaults(
  disk: Disk,
  process: SimulatedProcess,
  groups: ReadonlyMap<GroupId, GroupFaults>,
): Disk {
  const unlessFailing =
    <Rest extends unknown[], T>(operation: (path: string, ...rest: Rest) => Promise<T>) =>
    (path: string, ...rest: Rest): Promise<T> => {
      const log = logOfPath(path);
      const faults = log === null ? undefined : groups.get(groupOfLog(log));
      if (faults?.snapshotsFail !== true) return operation(path, ...rest);
      faults.failedOperations += 1;
      const label = `${process.name} access '${path}'`;
      return new Promise((_, reject) => {
        process.schedule(FAILURE_LATENCY_US, label, 'input', () => reject(deviceError('EIO', label)));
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
