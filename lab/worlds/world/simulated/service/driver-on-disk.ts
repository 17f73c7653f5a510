/**
 * Infers from the calls of a driver what SQLite does to its files, because that happens in native code. See
 * docs/internals/lab-features.md#sqlite-on-the-simulated-disk for what this cannot see.
 */

import fs from 'node:fs';
import { fileSizeOf } from '../../../../../src/platform/files/node-file-probes.ts';
import type { DriverConnection, DriverRow, DriverStatement } from '../../../../../src/sqlite/base/driver.ts';
import type { SimulatedDevice } from '../disk/device.ts';
import { PAGE_BYTES, type SqlVolume } from './sql-volume.ts';

/** The disk of a simulated database. */
export interface SqlDisk {
  readonly volume: SqlVolume;
  /** Null if the space is unlimited. */
  readonly device: SimulatedDevice | null;
  /** Called when the premise of a safety argument does not hold. */
  onViolation(message: string): void;
}

/** The system's error for a write that does not fit. */
type Shortage = 'ENOSPC' | 'EDQUOT';

/** Returns why this many more bytes do not fit, or null. The caller must then fail its operation. */
export function shortageOf({ device, volume }: SqlDisk, bytes: number): Shortage | null {
  if (device?.fits(bytes) === false) return 'ENOSPC';
  return isLimited(volume) && bytes > 0 && volume.usedBytes + bytes > volume.quotaBytes ? 'EDQUOT' : null;
}

const isLimited = ({ quotaBytes }: SqlVolume): boolean => Number.isFinite(quotaBytes);

const MAY_WRITE =
  /^(?!\s*(SELECT|EXPLAIN|PRAGMA|SAVEPOINT|RELEASE|ROLLBACK|BEGIN IMMEDIATE|(COMMIT; )?BEGIN; PRAGMA)\b)/i;

/** Returns a connection whose writes and checkpoints take the space of the simulated disk, and whose syncs it records. */
export function onDisk(connection: DriverConnection, path: string, disk: SqlDisk): DriverConnection {
  const model = new ConnectionModel(connection, path, disk);
  return {
    function: (...parameters) => connection.function(...parameters),
    close: () => model.close(),
    exec: (sql) => model.exec(sql),
    prepare: (sql) => model.prepare(sql),
  };
}

class ConnectionModel {
  readonly #connection: DriverConnection;
  readonly #path: string;
  readonly #disk: SqlDisk;
  /** The keys keep the statements from being garbage-collected, which their iterators may not. */
  readonly #scans = new Map<DriverStatement, Iterator<unknown>>();
  #isReader = false;
  #syncs = true;
  /** Whether a write has failed, and Kontiki has not rolled back since. */
  #hasFailed = false;
  /** Whether the latest checkpoint was complete, and nothing has been committed since. */
  #isWalCopied = false;

  constructor(connection: DriverConnection, path: string, disk: SqlDisk) {
    this.#connection = connection;
    this.#path = path;
    this.#disk = disk;
  }

  exec(sql: string): unknown {
    const run = (): unknown => this.#connection.exec(sql);
    this.#isReader ||= sql.includes('query_only');
    if (sql.startsWith('COMMIT; BEGIN')) this.#disk.volume.isPinAtEnd = true;
    if (this.#isReader) return run();
    if (sql.includes('synchronous = OFF')) this.#syncs = false;
    if (sql.endsWith('ROLLBACK')) this.#hasFailed = false;
    if (sql.startsWith('PRAGMA application_id =')) return this.#writeOneFrame(run);
    this.#disk.volume.onChanged();
    if (sql.includes('wal_checkpoint')) return this.#emptying(run);
    return MAY_WRITE.test(sql) && !sql.includes('COMMIT') ? this.#write(run) : run();
  }

  prepare(sql: string): unknown {
    const statement = this.#connection.prepare(sql) as DriverStatement;
    if (this.#isReader) return this.#notingScans(statement);
    if (sql === 'COMMIT') return intercept(statement, (run) => this.#commit(run));
    if (/^PRAGMA main.wal_checkpoint/.test(sql)) return intercept(statement, (run) => this.#checkpoint(run));
    if (/^PRAGMA journal_mode/.test(sql)) return intercept(statement, (run) => this.#emptying(run));
    return MAY_WRITE.test(sql) ? intercept(statement, (run) => this.#write(run)) : statement;
  }

  /** A real process takes its read locks with it. Here, the unfinished scan of a killed one would block all later checkpoints. */
  close(): unknown {
    for (const scan of this.#scans.values()) scan.return?.();
    this.#scans.clear();
    return this.#emptying(() => this.#connection.close());
  }

  #notingScans(statement: DriverStatement): DriverStatement {
    const iterate = statement.iterate.bind(statement);
    const value: DriverStatement['iterate'] = (...values) => {
      const rows = iterate(...values);
      this.#scans.set(statement, rows);
      return rows;
    };
    return Object.defineProperty(statement, 'iterate', { value });
  }

  /** Runs a call that may empty or delete the WAL, before which SQLite syncs the database file. */
  #emptying(run: () => unknown): unknown {
    const result = run();
    const { volume } = this.#disk;
    volume.onChanged();
    if (this.#syncs && this.#walBytes === 0)
      for (const path of [this.#path, `${this.#path}-wal`]) volume.sync(path);
    return result;
  }

  get #walBytes(): number {
    return fileSizeOf(`${this.#path}-wal`);
  }

  /** A statement fails if the pages that it has spilled into the WAL have used up the space. */
  #write(run: () => unknown): unknown {
    const { device, volume } = this.#disk;
    volume.onChanged();
    if (!device?.isLimited && !isLimited(volume)) return run();
    const before = this.#walBytes;
    const result = run();
    if (this.#walBytes > before) this.#requireSpace(1);
    return result;
  }

  /** A commit cannot be undone, so it fails only if not even one page fits. */
  #commit(run: () => unknown): unknown {
    const { volume, onViolation } = this.#disk;
    if (this.#hasFailed)
      onViolation('a transaction was committed after one of its writes had failed for lack of space');
    this.#requireSpace(PAGE_BYTES);
    volume.isPinAtEnd = false;
    this.#isWalCopied = false;
    volume.onChanged();
    return run();
  }

  /** The frame needs space unless the WAL is complete in the database file, and so starts again. */
  #writeOneFrame(run: () => unknown): unknown {
    const shortage = this.#isWalCopied ? null : shortageOf(this.#disk, PAGE_BYTES);
    if (shortage !== null) throw sqliteErrorOf(shortage);
    this.#isWalCopied = false;
    this.#disk.volume.onChanged();
    return run();
  }

  /** SQLite syncs the WAL before it copies pages, and the database file after it has copied the last one. */
  #checkpoint(run: () => unknown): unknown {
    const { device, volume } = this.#disk;
    if (volume.isPinAtEnd && (device?.isLimited || isLimited(volume))) this.#growFile();
    const row = run() as DriverRow;
    this.#isWalCopied = row.checkpointed === row.log;
    volume.onChanged();
    if (this.#syncs && Number(row.checkpointed) > 0) {
      volume.sync(`${this.#path}-wal`);
      if (row.checkpointed === row.log) volume.sync(this.#path);
    }
    return row;
  }

  /** A checkpoint that does not fit keeps the space that it has taken. As on a network file system, its sync finds a quota. */
  #growFile(): void {
    const { device, volume } = this.#disk;
    const pages = (this.#connection.prepare('PRAGMA page_count') as DriverStatement).get()?.page_count;
    const fileBytes = fileSizeOf(this.#path);
    const shortage = shortageOf(this.#disk, Number(pages) * PAGE_BYTES - fileBytes);
    if (shortage === null) return;
    const leftBytes = Math.max(
      0,
      Math.min(device?.freeBytes ?? Number.POSITIVE_INFINITY, volume.quotaBytes - volume.usedBytes),
    );
    fs.truncateSync(this.#path, fileBytes + leftBytes - (leftBytes % PAGE_BYTES));
    volume.onChanged();
    throw sqliteErrorOf(shortage, IOERR_FSYNC);
  }

  /** Fails the transaction unless this many more bytes fit. */
  #requireSpace(bytes: number): void {
    const shortage = shortageOf(this.#disk, bytes);
    if (shortage === null) return;
    this.#hasFailed = true;
    this.#connection.exec('SAVEPOINT simulated; ROLLBACK');
    throw sqliteErrorOf(shortage);
  }
}

function intercept(statement: DriverStatement, around: (run: () => unknown) => unknown): DriverStatement {
  for (const name of ['run', 'get', 'all'] as const) {
    const method = statement[name];
    Object.defineProperty(statement, name, {
      value: (...values: never[]) => around(() => Reflect.apply(method, statement, values)),
    });
  }
  return statement;
}

const [IOERR_WRITE, IOERR_FSYNC] = [778, 1034];

/** SQLite reports a quota as an I/O error, as it does a broken disk. */
function sqliteErrorOf(shortage: Shortage, quotaCode = IOERR_WRITE): Error {
  const [message, errcode] =
    shortage === 'ENOSPC' ? ['database or disk is full', 13] : ['disk I/O error', quotaCode];
  return Object.assign(new Error(message), { code: 'ERR_SQLITE_ERROR', errcode });
}
