import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { nullWhenMissing } from '../disk.ts';
import { corruption } from './leveldb/verify-tables.ts';

/**
 * Matches one live table in LevelDB's `leveldb.sstables` property: its number, size, first key and last key.
 */
const SSTABLE_LINE = /^ (\d+):(\d+)\['(.*)' @ \d+ : \d+ \.\. '(.*)' @ \d+ : \d+\]$/gm;
const READ_CHUNK_BYTES = 1024 * 1024;
/**
 * How long a LevelDB table file that was just read is assumed to stay in the page cache. While it is cached,
 * LevelDB can access its memory mapping without a disk error crashing the process.
 */
const FRESH_MS = 1_000;

interface Table {
  readonly path: string;
  readonly size: number;
  readonly first: string;
  readonly last: string;
  isRead: boolean;
}

/**
 * Protects the process from crashes on damaged LevelDB tables. LevelDB memory-maps its tables, and accessing
 * an unreadable or truncated part kills the process with SIGBUS. An ordinary read of the same bytes only
 * fails with an error, so each table is read that way before LevelDB is asked to access it. LevelDB's
 * background compactions cannot be protected like this.
 */
export class MappedTables {
  readonly #directory: string;
  readonly #listed: () => string;
  #tables: readonly Table[] = [];
  #listedAt = Number.NEGATIVE_INFINITY;

  /** @param listed - Returns LevelDB's `leveldb.sstables` property. */
  constructor(directory: string, listed: () => string) {
    this.#directory = directory;
    this.#listed = listed;
  }

  /**
   * Reads every table that may contain keys between `from` and `to`, inclusive.
   *
   * @throws The I/O error if a table cannot be read, or LEVEL_CORRUPTION if a table is shorter than LevelDB
   *   recorded.
   */
  async read(from: Uint8Array, to: Uint8Array): Promise<void> {
    if (performance.now() - this.#listedAt >= FRESH_MS) this.#list();
    const [first, last] = [from, to].map((key) => Buffer.from(key).toString('latin1')) as [string, string];
    for (const table of this.#tables) {
      if (table.isRead || table.last < first || last < table.first) continue;
      const { path, size } = table;
      const length = await readThrough(path);
      if (length !== null && length < size)
        throw corruption(`${path} has ${length} bytes, but LevelDB wrote ${size}`);
      table.isRead = true;
    }
  }

  #list(): void {
    this.#listedAt = performance.now();
    this.#tables = [...this.#listed().matchAll(SSTABLE_LINE)].map(
      ([, number = '', size, first = '', last = '']) => ({
        path: join(this.#directory, `${number.padStart(6, '0')}.ldb`),
        size: Number(size),
        first: unescaped(first),
        last: unescaped(last),
        isRead: false,
      }),
    );
  }
}

/**
 * Reads an entire file and returns its length. Returns null if the file is gone, as happens after a LevelDB
 * compaction.
 */
async function readThrough(path: string): Promise<number | null> {
  const file = await open(path).catch(nullWhenMissing);
  if (file === null) return null;
  try {
    const chunk = Buffer.allocUnsafeSlow(READ_CHUNK_BYTES);
    for (let length = 0; ;) {
      const { bytesRead } = await file.read(chunk, 0, READ_CHUNK_BYTES, length);
      if (bytesRead === 0) return length;
      length += bytesRead;
    }
  } finally {
    await file.close();
  }
}

/** Decodes a key as LevelDB prints it, with non-printable bytes escaped as `\xNN`. */
function unescaped(key: string): string {
  return key.replace(/\\x([0-9a-f]{2})/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
