import { CONTENT_PART_BYTES, encodeContentRecord } from '../../../storage/library-format.ts';
import type { Database } from '../../tables/database.ts';
import type { KeptMemory } from '../../tables/kept-memory.ts';
import { PREFIX_END } from '../../tables/sort-key.ts';
import { ROW_OVERHEAD_BYTES, type Store, type Write } from '../../tables/store.ts';
import { encodeWrites } from './row-writes.ts';

const MIB = 2 ** 20;
/** Smaller writes are kept as they were made, even if later ones have replaced most of them. */
const REWRITTEN_BYTES_MIN = MIB;
/** The memory of a write is an estimate, and an error in it must not count as memory that the migration keeps. */
const EXCLUDED_MARGIN = 1.25;

/** Encodes the writes of a migration while it makes them, so that the work shares its slices. */
export class MigrationRecorder {
  /** The number of writes that the migration has made. */
  rowsWritten = 0;
  #records: Uint8Array[] = [];
  readonly #bytesMax: number;
  readonly #kept: KeptMemory;
  readonly #stores = new Set<Store>();
  readonly #group: Write[] = [];
  #groupBytes = 0;
  /** The size of all records, and the memory of all rows that were written. */
  recordedBytes = 0;
  #writtenBytes = 0;

  /** @param bytesMax - The memory that the new rows may take beside the old ones. */
  constructor(bytesMax: number, kept: KeptMemory) {
    this.#kept = kept;
    this.#bytesMax = bytesMax;
  }

  /** @throws Error if the rows take too much memory. */
  push(write: Write): void {
    if (!write.store.isInternal) this.rowsWritten += 1;
    this.#add(write);
  }

  #add(write: Write): void {
    const bytes = write.key.length + (write.row?.length ?? 0);
    this.#stores.add(write.store);
    this.#group.push(write);
    this.#groupBytes += bytes;
    // The row's own entries are not in the indexes yet, so it counts with the table's average.
    const memoryBytes = bytes + ROW_OVERHEAD_BYTES + write.store.indexBytes / Math.max(1, write.store.size);
    if (write.row !== undefined) this.#writtenBytes += memoryBytes;
    // A deletion takes memory too, because it copies nodes of the trees.
    this.#kept.exclude(EXCLUDED_MARGIN * memoryBytes);
    if (this.#groupBytes >= CONTENT_PART_BYTES / 2) this.#endGroup();
    if (this.#writtenBytes > this.#bytesMax && this.#tableBytes > this.#bytesMax)
      throw new Error(
        `its writes take more than the ${Math.floor(this.#bytesMax / MIB)} MiB that every member can hold beside the old rows. ` +
          'Change the rows with a timer, page by page, or restart the members with larger heaps (--max-old-space-size)',
      );
  }

  /**
   * Returns the records. Every replica holds them beside the old rows, so they must not outgrow the new rows, which are all
   * that the trial has held. If the migration has written rows several times, they hold the finished tables instead.
   *
   * @param isNeeded - Whether a migration without writes gets an empty record.
   */
  async finish(database: Database, isNeeded: boolean): Promise<readonly Uint8Array[]> {
    if (this.recordedBytes > Math.max(REWRITTEN_BYTES_MIN, this.#tableBytes))
      await this.#recordTables(database);
    if (this.#group.length > 0 || isNeeded) this.#endGroup();
    return this.#records;
  }

  /** The memory of the tables that the migration has changed. */
  get #tableBytes(): number {
    let bytes = 0;
    for (const store of this.#stores) bytes += store.memoryBytes;
    return bytes;
  }

  async #recordTables(database: Database): Promise<void> {
    this.#records = [];
    this.#group.length = 0;
    for (const store of this.#stores) {
      this.#group.push({ store, key: '', row: undefined });
      for (const [key, row] of store.content.rows.entries('', PREFIX_END)) {
        this.#add({ store, key, row });
        const pause = database.pause();
        if (pause !== undefined) await pause;
      }
    }
  }

  #endGroup(): void {
    const group = encodeWrites(this.#group.splice(0));
    this.#groupBytes = 0;
    this.recordedBytes += group.length;
    for (let at = 0; at === 0 || at < group.length; at += CONTENT_PART_BYTES) {
      const end = at + CONTENT_PART_BYTES;
      const bytes = Buffer.concat([Uint8Array.of(Number(end >= group.length)), group.subarray(at, end)]);
      this.#records.push(encodeContentRecord({ isFirst: this.#records.length === 0, bytes }));
    }
  }
}
