import type { Compressor, Work } from '../../../../src/platform/work.ts';
import type {
  Storage,
  StorageInstance,
  StorageOpenRequest,
  StoragePlatform,
} from '../../../../src/storage/index.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { frame, magics, unframe } from '../../../worlds/world/simulated/engine/run-length-codec.ts';
import type { DiskModel } from './disk-model.ts';
import { modelDatabases } from './model-databases.ts';
import { modelDisk } from './model-disk.ts';
import { Process, Turn } from './process.ts';
import { ProcessClock } from './process-clock.ts';

/**
 * Creates the storage under test, given the simulated disk, clock and other platform interfaces that it must
 * use. It is called once for each simulated process that opens the storage.
 */
export type StorageFactory = (platform: StoragePlatform) => Storage;

/**
 * If a storage operation is still pending after this many idle event-loop turns, it is assumed to be waiting
 * for a timer, and the simulated clock is advanced.
 */
const IDLE_TURNS = 20;
const TURNS_MAX = 10_000;

/** One simulated process that runs the storage on a disk model, from its start until it is killed. */
export class StorageProcess {
  readonly process = new Process();
  readonly clock = new ProcessClock();
  readonly #storage: Storage;
  #resolveKilled: () => void = () => {};
  /** Resolves when the process is killed. */
  readonly #killed = new Promise<void>((resolve) => {
    this.#resolveKilled = resolve;
  });

  constructor(factory: StorageFactory, model: DiskModel, random: SimulatedRandom) {
    this.#storage = factory({
      disk: modelDisk(model, this.process),
      openDatabase: modelDatabases(model, this.process),
      clock: this.clock,
      random,
      work: inlineWork,
    });
  }

  open(request: Omit<StorageOpenRequest, 'id'> = {}): Promise<StorageInstance> {
    return this.drive(this.#storage.open({ id: 'n1', ...request }));
  }

  /** Kills the process immediately, like SIGKILL. */
  kill(): void {
    this.process.alive = false;
    this.#resolveKilled();
  }

  /**
   * Waits for the result of a storage operation, and advances the simulated clock whenever the operation is
   * waiting for a timer.
   *
   * @throws Killed if the process is killed in the meantime, or Error if the operation hangs.
   */
  async drive<T>(work: Promise<T>): Promise<T> {
    let settled = false;
    const settling = work.finally(() => {
      settled = true;
    });
    settling.catch(() => {});
    let idleTurns = 0;
    for (let turns = 0; turns < TURNS_MAX; turns += 1) {
      const next = new Turn();
      await Promise.race([settling.catch(() => {}), this.#killed, next.reached]);
      next.cancel();
      if (!this.process.alive) throw new Killed();
      if (settled) return settling;
      idleTurns = this.process.syncs > 0 ? 0 : idleTurns + 1;
      if (idleTurns >= IDLE_TURNS && this.clock.runNext()) idleTurns = 0;
    }
    throw new Error('the storage does not respond, and is not waiting for a timer');
  }
}

/** Thrown when the simulated process is killed before an operation completes. */
export class Killed extends Error {}

const compressor = (magic: number): Compressor => ({
  compress: async (data) => frame(data, magic),
  decompress: async (data, length) => unframe(data, magic, length),
});

/**
 * Implements `Work`, the interface through which the storage compresses data, without threads. The fake
 * compressors shorten long entries, as real ones do.
 */
const inlineWork: Work = { gzip: compressor(magics.gzip), zstd: compressor(magics.zstd) };
