import type { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { StateDamaged } from '../common/errors.ts';
import { withRemedy } from '../node/base/remedy.ts';
import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { isDamagedDatabase } from '../platform/database.ts';
import { isError, messageOf } from '../platform/thrown-value.ts';
import { anchorKey, type KeySpan, seal, unseal, unusedKey } from './layout.ts';

/** Any `abstract-level` database or sublevel. Its default encodings are those of your keys and values. */
// biome-ignore lint/suspicious/noExplicitAny: the storage format differs between implementations and is never used.
export type LevelDatabase<Key, Value> = AbstractLevel<any, Key, Value>;

export type AnyLevel = LevelDatabase<unknown, unknown>;

export type Row = readonly [key: Buffer, value: Buffer];
/** A put, or a deletion if the value is null. */
export type Change = readonly [key: Buffer, value: Uint8Array | null];

export interface ScanOptions extends KeySpan {
  readonly reverse?: boolean;
  readonly snapshot?: AbstractSnapshot | undefined;
}

/** Reads a range as it was when the scan was created. */
export interface Scan {
  /** Returns up to `count` further rows, and none at the end. */
  next(count: number): Promise<Row[]>;
  close(): Promise<void>;
}

/** The members of `classic-level` and of sublevels that the abstract type lacks. */
interface Extras {
  readonly db?: Extras;
  compactRange?(start: Uint8Array, end: Uint8Array, options: object): Promise<void>;
}

const binary = Object.freeze({ keyEncoding: 'view', valueEncoding: 'view' } as const);
const synced = Object.freeze({ ...binary, sync: true });
/** Limits the bytes that `classic-level` reads in one step of a scan. */
const SCAN_BYTES = 256 * 1024;
const COPY_ROWS = 256;

/**
 * Reads and writes checksummed values. If a read finds corruption, it deletes the anchor, so that the state is
 * rebuilt after the next start.
 */
export class CheckedDatabase {
  #level: AnyLevel | (() => Promise<AnyLevel>);
  #damage: StateDamaged | null = null;

  /** @param level - The database, or a function that creates it at the first `open`. */
  constructor(level: AnyLevel | (() => Promise<AnyLevel>)) {
    this.#level = level;
  }

  get level(): AnyLevel {
    if (typeof this.#level === 'function') throw new Error('the Level database has not been opened');
    return this.#level;
  }

  async close(): Promise<void> {
    if (typeof this.#level !== 'function') await this.#level.close();
  }

  async open(): Promise<void> {
    this.#damage = null;
    if (typeof this.#level === 'function') this.#level = await this.#level();
    try {
      await this.level.open();
    } catch (error) {
      if (isDamagedDatabase(error)) throw corrupt(error);
      // Level's own message names neither the directory nor the reason.
      if (isError(error) && error.cause !== undefined) error.message += `: ${messageOf(error.cause)}`;
      throw error;
    }
  }

  async get(key: Buffer, snapshot?: AbstractSnapshot): Promise<Buffer | undefined> {
    try {
      const stored = await this.level.get<Uint8Array, Uint8Array>(key, { ...binary, snapshot });
      return stored === undefined ? undefined : verified(key, stored);
    } catch (error) {
      throw await this.#explain(error);
    }
  }

  scan(options: ScanOptions): Scan {
    const settings = { ...options, ...binary, highWaterMarkBytes: SCAN_BYTES };
    const iterator = this.level.iterator<Uint8Array, Uint8Array>(settings);
    return {
      next: async (count) => {
        try {
          return (await iterator.nextv(count)).map(([key, stored]) => [bufferOf(key), verified(key, stored)]);
        } catch (error) {
          throw await this.#explain(error);
        }
      },
      close: () => iterator.close(),
    };
  }

  async hasKeys(range: Partial<KeySpan>): Promise<boolean> {
    try {
      return (await this.level.keys({ ...range, ...binary, limit: 1 }).all()).length > 0;
    } catch (error) {
      throw await this.#explain(error);
    }
  }

  /** Writes one atomic batch, without a sync. */
  async write(changes: readonly Change[]): Promise<void> {
    if (this.#damage !== null) throw this.#damage;
    const operations = changes.map(([key, value]) =>
      value === null
        ? ({ type: 'del', key } as const)
        : ({ type: 'put', key, value: seal(key, value) } as const),
    );
    await this.level.batch<Uint8Array, Uint8Array>(operations, binary);
  }

  /** Durably copies a range under a prefix. The checksums are not verified, because the values may be damaged. */
  async copy(span: KeySpan, prefix: Buffer): Promise<void> {
    const iterator = this.level.iterator<Uint8Array, Uint8Array>({ ...span, ...binary });
    try {
      for (
        let rows = await iterator.nextv(COPY_ROWS);
        rows.length > 0;
        rows = await iterator.nextv(COPY_ROWS)
      ) {
        const puts = rows.map(
          ([key, value]) => ({ type: 'put', key: Buffer.concat([prefix, key]), value }) as const,
        );
        await this.level.batch<Uint8Array, Uint8Array>(puts, binary);
      }
    } finally {
      await iterator.close();
    }
    await this.sync();
  }

  clear(span: Partial<KeySpan>): Promise<void> {
    return this.level.clear({ ...span, ...binary });
  }

  /** Makes the next `open` of the state report damage, whatever else survives. */
  async invalidate(): Promise<void> {
    await this.level.del(anchorKey, synced);
  }

  /**
   * Makes every completed write durable. A synced write is not enough, because LevelDB syncs only its current log
   * file. It closes the previous one without a sync, and writes that file's content to a table in the background.
   * `compactRange` waits for that table. It must come second, or a concurrent commit could start another log file
   * between the two steps.
   */
  async sync(): Promise<void> {
    await this.level.del(unusedKey, synced);
    const level: Extras = this.level as Extras;
    const root = level.db ?? level;
    if (root.compactRange === undefined) return;
    await root.compactRange(unusedKey, unusedKey, binary);
    // `compactRange` reports no errors, but LevelDB fails every write after it has failed to write a table.
    await this.level.del(unusedKey, binary);
  }

  /** Returns the error to throw for a failed read. */
  async #explain(error: unknown): Promise<unknown> {
    if (!(error instanceof StateDamaged) && !isDamagedDatabase(error)) return error;
    // Without this advice, a command that reads the damage would be blamed on `apply`.
    this.#damage ??= withRemedy(
      error instanceof StateDamaged ? error : corrupt(error),
      'This replica has stopped, and rebuilds the database when it restarts.',
    );
    const damage = this.#damage;
    // If the database takes no writes either, a later run finds the damage again.
    await this.invalidate().catch(() => {});
    return damage;
  }
}

function verified(key: Uint8Array, stored: Uint8Array): Buffer {
  const value = unseal(key, stored);
  if (value === null) throw new StateDamaged('a value in the Level database does not match its checksum');
  return value;
}

function corrupt(cause: unknown): StateDamaged {
  const detail = messageOf(Object(cause).cause ?? cause);
  return new StateDamaged(`the Level database is corrupt: ${detail}`, { cause });
}
