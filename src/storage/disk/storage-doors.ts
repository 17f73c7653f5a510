import type { Clock } from '../../doors/clock.ts';
import type { OpenDatabase } from '../../doors/database.ts';
import type { Disk } from '../../doors/disk.ts';
import { nodeClock } from '../../doors/node-clock.ts';
import { nodeOpenDatabase } from '../../doors/node-database.ts';
import { nodeDisk } from '../../doors/node-disk.ts';
import { nodeRandom } from '../../doors/node-random.ts';
import { nodeWork } from '../../doors/node-work.ts';
import type { Random } from '../../doors/random.ts';
import type { Work } from '../../doors/work.ts';

/**
 * The platform interfaces through which a file storage accesses time, randomness, disk, worker threads and
 * LevelDB.
 */
export interface StoragePlatform {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly work: Work;
  readonly openDatabase: OpenDatabase;
}

/** Returns the real Node.js implementations of the storage's platform interfaces. */
export function nodeStoragePlatform(): StoragePlatform {
  return {
    clock: nodeClock(),
    random: nodeRandom(),
    disk: nodeDisk(),
    work: nodeWork(),
    openDatabase: nodeOpenDatabase(),
  };
}

/** @deprecated Use `StoragePlatform`. */
export type StorageDoors = StoragePlatform;

/** @deprecated Use `nodeStoragePlatform`. */
export const nodeStorageDoors: () => StoragePlatform = nodeStoragePlatform;
