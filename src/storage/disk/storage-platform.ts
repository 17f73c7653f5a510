import type { Clock } from '../../platform/clock.ts';
import type { OpenDatabase } from '../../platform/database.ts';
import type { Disk } from '../../platform/disk.ts';
import { nodeOpenDatabase } from '../../platform/files/node-database.ts';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import type { Random } from '../../platform/random.ts';
import { nodeClock } from '../../platform/system/node-clock.ts';
import { nodeRandom } from '../../platform/system/node-random.ts';
import { nodeWork } from '../../platform/system/node-work.ts';
import type { Work } from '../../platform/work.ts';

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

/**
 * Returns the real disk, clock and randomness. A custom storage that takes its platform as an argument runs on this one in
 * production, and on simulated disks in `certify`.
 */
export function nodeStoragePlatform(): StoragePlatform {
  return {
    clock: nodeClock(),
    random: nodeRandom(),
    disk: nodeDisk(),
    work: nodeWork(),
    openDatabase: nodeOpenDatabase(),
  };
}
