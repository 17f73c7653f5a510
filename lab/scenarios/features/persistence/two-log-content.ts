import {
  applyBatch,
  DatabaseContent,
  type TableChange,
} from '../../../worlds/world/simulated/database/database-content.ts';
import { SortedTable } from '../../../worlds/world/simulated/database/sorted-table.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';

/** One of LevelDB's log files. Its first `synced` batches are durable. */
interface LogFile {
  readonly batches: (readonly TableChange[])[];
  synced: number;
}

const ROTATION_PER_MILLE = 100;

/**
 * The contents of a simulated LevelDB that is written mostly without syncs. Like the real one, it starts a new log
 * file from time to time, and does not sync the old one. A synced write covers only the current file, and a power loss
 * can cut off the end of each, which leaves a gap.
 */
export class TwoLogContent extends DatabaseContent {
  readonly #random: SimulatedRandom;
  readonly #tables = new SortedTable();
  #logs: LogFile[] = [];
  #written = 0;

  constructor(random: SimulatedRandom) {
    super();
    this.#random = random;
  }

  /** The number of batches written so far. */
  get written(): number {
    return this.#written;
  }

  /** The number of batches before the first one that a power loss can destroy. */
  get durable(): number {
    const first = this.#logs.findIndex(({ batches, synced }) => synced < batches.length);
    if (first === -1) return this.#written;
    const later = this.#logs.slice(first).reduce((sum, { batches }) => sum + batches.length, 0);
    return this.#written - later + (this.#logs[first]?.synced ?? 0);
  }

  override write(batch: readonly TableChange[], sync: boolean): void {
    applyBatch(this.table, batch);
    const log = this.#append(batch);
    if (sync) log.synced = log.batches.length;
  }

  override logOnly(batch: readonly TableChange[]): void {
    this.#append(batch);
  }

  /** Moves all but the last `keep` log files into synced tables. */
  flush(keep = 0): void {
    for (const { batches } of this.#logs.splice(0, this.#logs.length - keep))
      for (const batch of batches) applyBatch(this.#tables, batch);
  }

  override reopen(): void {
    this.flush();
    this.table = this.#tables.copy();
  }

  override losePower(random: SimulatedRandom): void {
    for (const log of this.#logs) {
      log.batches.length = random.integer(log.synced, log.batches.length + 1);
      log.synced = log.batches.length;
    }
  }

  /** Makes a closed database unopenable, drops a batch from a log file, or flips a bit of a value in a table. */
  override rot(random: SimulatedRandom): boolean {
    const variant = random.integer(0, 4);
    const log = this.#logs[random.integer(0, 2)] ?? this.#logs[0];
    if (variant === 0) this.opens = false;
    else if (variant > 1 && log !== undefined && log.batches.length > 0) {
      log.batches.splice(random.integer(0, log.batches.length), 1);
      log.synced = Math.min(log.synced, log.batches.length);
    } else {
      this.reopen();
      const entries = this.entries();
      const { key, value } = entries[random.integer(0, Math.max(1, entries.length))] ?? {};
      if (key === undefined || value === undefined) return false;
      const at = random.integer(0, value.length);
      value[at] = (value[at] ?? 0) ^ (1 << random.integer(0, 8));
      this.#tables.put(Buffer.from(key).toString('latin1'), value);
    }
    return true;
  }

  #append(batch: readonly TableChange[]): LogFile {
    let log = this.#logs.at(-1);
    if (log === undefined || this.#random.chance(ROTATION_PER_MILLE)) {
      this.flush(1);
      log = { batches: [], synced: 0 };
      this.#logs.push(log);
    }
    log.batches.push(batch);
    this.#written += 1;
    return log;
  }
}
