import { SimulatedDatabases } from '../../../lab/worlds/world/simulated/database/databases.ts';
import { SimulatedDevice } from '../../../lab/worlds/world/simulated/disk/device.ts';
import { SimulatedDisk } from '../../../lab/worlds/world/simulated/disk/disk.ts';
import { SimulatedClock } from '../../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import { simulatedWork } from '../../../lab/worlds/world/simulated/engine/work.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import { blockMagic } from '../../../src/storage/disk/format/block-header.ts';
import { fileStorage, type Storage, type StoragePlatform } from '../../../src/storage/index.ts';

export type BackendName = 'files' | 'level';

/** The ways in which a test can damage a stored block. */
export type BlockDamage = 'flipped' | 'zeroed' | 'removed';

/** A simulated machine with one storage, for tests that crash it at each step. */
export class Machine {
  readonly simulation: Simulation;
  readonly device: SimulatedDevice;
  readonly #disk: SimulatedDisk;
  readonly #databases: SimulatedDatabases;
  readonly #clock: SimulatedClock;
  readonly #backend: BackendName;
  #processCount = 0;

  constructor({ seed, backend }: { readonly seed: number; readonly backend: BackendName }) {
    this.simulation = new Simulation({ seed });
    const random = this.simulation.random.stream('device');
    this.device = new SimulatedDevice({ simulation: this.simulation, name: 'n1', random });
    this.#disk = new SimulatedDisk(this.device);
    this.#databases = new SimulatedDatabases(this.device, this.#disk);
    this.#clock = new SimulatedClock({ simulation: this.simulation, name: 'n1' });
    this.#backend = backend;
  }

  /** Returns the number of records currently in a simulated LevelDB. */
  recordsIn(directory: string): number {
    return this.#databases.inspect(directory)?.length ?? 0;
  }

  /**
   * Serializes all stored log data (blocks, compaction points and watermarks), so that a test can detect
   * changes.
   */
  logs(): unknown {
    const files = this.#disk.copy().files.filter(([path]) => /shard-|floor-|mark/.test(path));
    return JSON.stringify([files, this.#databases.copy()]);
  }

  /**
   * Damages the block that contains `text`. Call it while no process is running.
   *
   * @throws Error unless exactly one file or record contains the text.
   */
  damageBlock(text: string, how: BlockDamage): void {
    const hits = { count: 0 };
    const inFile = (bytes: Uint8Array): Uint8Array => damageBlockIn(Buffer.from(bytes), text, how, hits);
    const { folders, files } = this.#disk.copy();
    this.#disk.replace({
      folders,
      files: files.map(([path, bytes]) => [path, path.includes('shard-') ? inFile(bytes) : bytes] as const),
    });
    this.#databases.replace(
      this.#databases.copy().map(([directory, entries]) => {
        const damaged = entries.map(({ key, value }) => ({ key, value: inFile(value) }));
        return [directory, damaged.filter(({ value }) => value.length > 0)] as const;
      }),
    );
    if (hits.count !== 1) throw new Error(`expected one block with the text ${text}, found ${hits.count}`);
  }

  /** Deletes the matching files. Call it while no process is running. */
  deleteFiles(isLost: (path: string) => boolean): void {
    const { folders, files } = this.#disk.copy();
    this.#disk.replace({ folders, files: files.filter(([path]) => !isLost(path)) });
  }

  /** Flips a bit of `text` in each file that contains it, even while a process has the file open. */
  flipBitInFile(text: string): void {
    for (const [path, bytes] of this.#disk.copy().files) {
      const at = Buffer.from(bytes).indexOf(text);
      if (at !== -1) this.#disk.damage(path, at, 1);
    }
  }

  /**
   * Runs a simulated process until it finishes, or for at most `events` events. It is then killed, and
   * unsynced data is lost if `power` is true.
   *
   * @returns whether the process finished by itself.
   * @throws any error that `body` threw.
   */
  async runProcess(
    body: (storage: Storage, disk: Disk, platform: StoragePlatform) => Promise<void>,
    { events = Number.POSITIVE_INFINITY, power }: { readonly events?: number; readonly power: boolean },
  ): Promise<boolean> {
    this.#processCount += 1;
    const process = new SimulatedProcess(this.simulation, `life ${this.#processCount}`);
    const random = this.simulation.random.stream(`life ${this.#processCount}`);
    const disk = this.#disk.forProcess(process);
    const platform: StoragePlatform = {
      clock: this.#clock.forProcess(process),
      random: random.stream('storage'),
      disk,
      work: simulatedWork(process, random.stream('work')),
      openDatabase: this.#databases.forProcess(process),
    };
    const storage = fileStorage({ directory: '/data', backend: this.#backend, segmentBytes: 4096, platform });
    const end: { ended: boolean; error?: unknown } = { ended: false };
    body(storage, disk, platform).then(
      () => {
        end.ended = true;
      },
      (error: unknown) => {
        end.error = error;
        end.ended = true;
      },
    );
    await this.simulation.run({
      when: () => end.ended,
      ...(events === Number.POSITIVE_INFINITY ? {} : { eventsMax: events }),
    });
    process.kill();
    this.#disk.crash({ power });
    this.#databases.crash({ power });
    if (end.error !== undefined) throw end.error;
    return end.ended;
  }
}

/**
 * Runs a scenario repeatedly, crashing after 0, 1, 2, ... events, until a run finishes without being
 * interrupted. The scenario must limit the step under test to `events`, and return whether that step
 * finished.
 */
export async function crashAtEveryEvent(scenario: (events: number) => Promise<boolean>): Promise<number> {
  for (let events = 0; ; events += 1) {
    try {
      if (await scenario(events)) return events;
    } catch (error) {
      throw new Error(`crashed after ${events} events: ${error instanceof Error ? error.message : error}`, {
        cause: error,
      });
    }
  }
}

/** Damages the block that contains `text`. A block is taken to extend from one block magic to the next. */
function damageBlockIn(bytes: Buffer, text: string, how: BlockDamage, hits: { count: number }): Buffer {
  const at = bytes.indexOf(text);
  if (at === -1) return bytes;
  hits.count += 1;
  const from = bytes.lastIndexOf(blockMagic, at);
  const next = bytes.indexOf(blockMagic, at);
  const to = next === -1 ? bytes.length : next;
  if (how === 'removed') return Buffer.concat([bytes.subarray(0, from), bytes.subarray(to)]);
  if (how === 'zeroed') bytes.fill(0, from, to);
  else bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  return bytes;
}
