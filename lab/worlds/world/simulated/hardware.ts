import type { StoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import { splitJump } from '../fault-effects/clock-jumps.ts';
import { type DatabasesCopy, SimulatedDatabases } from './database/databases.ts';
import { SimulatedDevice } from './disk/device.ts';
import { SimulatedDisk } from './disk/disk.ts';
import type { TreeCopy } from './disk/file-tree.ts';
import { SimulatedClock } from './engine/clock.ts';
import type { SimulatedProcess } from './engine/process.ts';
import type { RangeUs, SimulatedRandom } from './engine/random.ts';
import type { Simulation } from './engine/simulation.ts';
import { simulatedWork } from './engine/work.ts';

export interface HardwareOptions {
  readonly simulation: Simulation;
  readonly name: string;
  /** The random stream of the disk. */
  readonly random: SimulatedRandom;
  /** The latency of each read, write and sync. Default: that of `SimulatedDevice`. */
  readonly latency?: RangeUs;
}

/** A point-in-time copy of a machine's disk. */
export interface DiskCopy {
  readonly files: TreeCopy;
  readonly databases: DatabasesCopy;
}

export function withoutFolder({ files, databases }: DiskCopy, folder: string): DiskCopy {
  const isKept = (path: string): boolean => !`${path}/`.startsWith(`${folder}/`);
  return {
    files: {
      ...files,
      folders: files.folders.filter(isKept),
      files: files.files.filter(([path]) => isKept(path)),
    },
    databases: databases.filter(([path]) => isKept(path)),
  };
}

/** The clock and the disk of a simulated machine, which outlive its processes. */
export class Hardware {
  readonly clock: SimulatedClock;
  readonly device: SimulatedDevice;
  readonly disk: SimulatedDisk;
  readonly databases: SimulatedDatabases;

  constructor({ latency, ...options }: HardwareOptions) {
    this.clock = new SimulatedClock(options);
    this.device = new SimulatedDevice({
      ...options,
      ...(latency && { latency: { read: latency, write: latency, sync: latency } }),
    });
    this.disk = new SimulatedDisk(this.device);
    this.databases = new SimulatedDatabases(this.device, this.disk);
  }

  /** Returns the platform interfaces of a storage that runs in this process. */
  platformFor(
    process: SimulatedProcess,
    random = process.simulation.random.stream(process.name),
  ): StoragePlatform {
    return {
      clock: this.clock.forProcess(process),
      random: random.stream('storage'),
      disk: this.disk.forProcess(process),
      work: simulatedWork(process, random.stream('work')),
      openDatabase: this.databases.forProcess(process),
    };
  }

  jumpClock(byMs: number, dateMs: number): void {
    const { bothMs, wallOnlyMs } = splitJump(byMs, dateMs);
    this.clock.jump(bothMs * 1000);
    this.clock.jumpWall(wallOnlyMs * 1000);
  }

  /** Call it when a process has been killed. With `power`, unsynced writes are lost or torn. */
  crashDisk(options: { readonly power: boolean }): void {
    this.disk.crash(options);
    this.databases.crash(options);
  }

  /** Takes a point-in-time copy of the disk, even while a process is using it. */
  copyDisk(): DiskCopy {
    return { files: this.disk.copy(), databases: this.databases.copy() };
  }

  /**
   * Replaces the disk's contents with the given copy.
   *
   * @throws Error if a process that uses the disk is alive.
   */
  replaceDisk({ files, databases }: DiskCopy): void {
    this.disk.replace(files);
    this.databases.replace(databases);
  }
}
