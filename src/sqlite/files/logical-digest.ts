import { sha256 } from '../../platform/bytes/digest.ts';
import type { Clock } from '../../platform/clock.ts';
import { Slices } from '../../platform/slices.ts';
import { sleep } from '../../platform/timer.ts';
import {
  type DriverConnection,
  type DriverStatement,
  type DriverValue,
  defineFunction,
  prepare,
  quoteName,
} from '../base/driver.ts';
import type { ReadView } from './wal-database.ts';

/** The length of a slice. It is short, because commands wait for it. */
const DIGEST_SLICE_MS = 2;
/** The amount of text that is hashed at once. */
const HASHED_LENGTH = 64 * 1024;
/**
 * While commands are applied, the digest pauses between slices, because a command needs several turns of the event
 * loop. But the WAL cannot be checkpointed meanwhile, and a large checkpoint blocks the event loop. So once the WAL has
 * grown by `BACKLOG_BYTES`, the digest stops pausing, and its slices grow with each multiple of that size.
 */
const PAUSE_MS = 2;
const BACKLOG_BYTES = 16 * 1024 * 1024;
const SLICE_GROWTH_MAX = 8;
const COLUMNS_MAX = 2000;
/** Every build of SQLite allows a function this many arguments. */
const ARGUMENTS_MAX = 100;
const OWN_TABLES = `'kontiki_format', 'kontiki_position', 'kontiki_records'`;

/**
 * Hashes the schema, every row with its rowid, and the number of entries in each index. The result does not depend on
 * the layout of the pages, on Kontiki's own tables, or on the version of SQLite.
 */
export async function logicalDigest(view: ReadView, clock: Clock, hasSecondRules: boolean): Promise<string> {
  const slices = new Slices(clock);
  const hash = new RowHash(slices);
  slices.begin(DIGEST_SLICE_MS);
  for (const _ of hashDatabase(view.reader, hash, hasSecondRules)) {
    const backlog = view.walGrowthBytes() / BACKLOG_BYTES;
    await (backlog > 0 && backlog < 1 ? sleep(clock, PAUSE_MS) : slices.next());
    slices.begin(DIGEST_SLICE_MS * Math.min(Math.max(1, backlog), SLICE_GROWTH_MAX));
    view.assertOpen();
  }
  return hash.finish();
}

/** Hashes rows as lines of text. Each row is one step of the current slice. */
class RowHash {
  readonly #hash = sha256();
  readonly #slices: Slices;
  #text = '';

  constructor(slices: Slices) {
    this.#slices = slices;
  }

  /** Adds a row, and returns whether the slice is over. Null stands for a row that is read but not hashed. */
  add(row: readonly DriverValue[] | null): boolean {
    if (row !== null) {
      let line = '';
      for (const value of row) line += typeof value === 'number' ? `r${value},` : `${value},`;
      this.#text += `${line}\n`;
      if (this.#text.length >= HASHED_LENGTH) this.#flush();
    }
    return this.#slices.isOver();
  }

  /** Makes `add` the SQL function `kontiki_add` of a connection. */
  defineOn(connection: DriverConnection): void {
    defineFunction(connection, 'kontiki_add', { deterministic: false, arity: null }, (...row) =>
      this.add(row) ? 1 : null,
    );
  }

  finish(): string {
    this.#flush();
    return this.#hash.finish();
  }

  #flush(): void {
    this.#hash.update(Buffer.from(this.#text, 'latin1'));
    this.#text = '';
  }
}

/** Whether any of the user's tables has a row. */
export function hasRows(connection: DriverConnection): boolean {
  const tables = `SELECT name FROM main.sqlite_schema WHERE type = 'table' AND name NOT IN (${OWN_TABLES})`;
  return prepare(connection, tables)
    .all()
    .some(({ name }) => prepare(connection, `SELECT 1 FROM main.${quoteName(name)}`).get() !== undefined);
}

/** Keeps statements alive. With some drivers, an iterator whose statement is garbage-collected crashes the process. */
const iterated = new Set<DriverStatement>();

interface Scan {
  readonly sql: string;
  /**
   * `unhashed` rows are only read, so that a corrupt page is found. A statement whose rows are `pauses` hashes its values
   * with `kontiki_add`, and returns a row whenever a slice is over.
   */
  readonly rows: 'hashed' | 'unhashed' | 'pauses';
}

/** Adds the database to the hash, and yields whenever a slice is over. */
function* hashDatabase(reader: DriverConnection, hash: RowHash, hasSecondRules: boolean): Generator<void> {
  hash.defineOn(reader);
  const objects = prepare(
    reader,
    `SELECT type, name, tbl_name, hex(sql) AS sql FROM sqlite_schema
     WHERE name NOT IN (${OWN_TABLES}) ORDER BY type, name`,
  ).all();
  for (const { type, name, tbl_name: table, sql = null } of objects) {
    if (hash.add([sql])) yield;
    let scan: Scan | null = null;
    // The layout of a full-text index depends on the version of SQLite, so only its content and sizes are hashed.
    if (type === 'table' && isFullTextIndex(reader, String(name)))
      scan = { sql: `SELECT * FROM ${quoteName(name)}`, rows: 'unhashed' };
    // VACUUM renumbers the rows of this table.
    else if (hasSecondRules && name === 'sqlite_sequence')
      scan = { sql: 'SELECT hex(name), quote(seq) FROM sqlite_sequence ORDER BY 1, 2', rows: 'hashed' };
    else if (type === 'table') scan = selectAll(reader, String(name));
    else if (type === 'index') scan = walkIndex(reader, String(table), String(name));
    if (scan !== null) yield* hashScan(reader, hash, scan);
  }
}

function* hashScan(reader: DriverConnection, hash: RowHash, { sql, rows }: Scan): Generator<void> {
  const statement = prepare(reader, sql);
  iterated.add(statement);
  try {
    for (const row of statement.iterate())
      if (rows === 'pauses' || hash.add(rows === 'hashed' ? Object.values(row) : null)) yield;
  } finally {
    iterated.delete(statement);
  }
}

/**
 * Returns a statement that visits every entry of an index, so that a corrupt page is found before a snapshot keeps
 * it. Returns null for a partial index, which SQLite uses only if the statement repeats its condition.
 */
function walkIndex(reader: DriverConnection, table: string, index: string): Scan | null {
  const row = prepare(reader, 'SELECT partial FROM pragma_index_list(?) WHERE name = ?').get(table, index);
  if (row?.partial !== 0n) return null;
  return scanOf(['NULL AS c0'], `${quoteName(table)} INDEXED BY ${quoteName(index)}`);
}

function isFullTextIndex(reader: DriverConnection, table: string): boolean {
  return (
    /_(data|idx)$/.test(table) &&
    prepare(reader, 'SELECT type FROM pragma_table_list(?)').get(table)?.type === 'shadow'
  );
}

/** Returns a statement that reads a table in its stored order, which needs no sorting. */
function selectAll(reader: DriverConnection, table: string): Scan | null {
  const { wr, type } = prepare(reader, 'SELECT wr, type FROM pragma_table_list(?)').get(table) ?? {};
  if (type === 'virtual') return null;
  const names = prepare(reader, 'SELECT name FROM pragma_table_xinfo(?) WHERE NOT hidden ORDER BY cid').all(
    table,
  );
  const columns = names.map(({ name }) => `own.${quoteName(name)}`);
  const hasRowid = wr === 0n;
  const order = hasRowid
    ? ['own._rowid_']
    : prepare(reader, 'SELECT * FROM pragma_index_xinfo(?) WHERE key ORDER BY seqno')
        .all(table)
        .map(
          ({ name, coll, desc }) => `own.${quoteName(name)} COLLATE ${quoteName(coll)} ${desc ? 'DESC' : ''}`,
        );
  // Text is read as hex digits, because the drivers decode invalid UTF-8 and zero bytes differently.
  const values = [...(hasRowid ? order : []), ...columns].map(
    (column, position) =>
      `CASE typeof(${column}) WHEN 'text' THEN 't' || hex(${column}) WHEN 'blob' THEN 'b' || hex(${column})
       ELSE ${column} END AS c${position}`,
  );
  // A table can have as many columns as a result, which leaves none for the rowid.
  if (values.length > COLUMNS_MAX)
    values.splice(0, 2, `own._rowid_ || ' ' || quote(${values[1]?.replace(/ AS c1$/, '')}) AS c0`);
  return scanOf(values, `${quoteName(table)} AS own ORDER BY ${order.join()}`);
}

/**
 * Returns a scan of values that are named `c0`, `c1` and so on. The drivers call a function in half the time in which
 * they return a row. OFFSET keeps SQLite from merging the statements, so the function gets each row once and in order.
 */
function scanOf(values: readonly string[], source: string): Scan {
  const sql = `SELECT ${values.join()} FROM ${source}`;
  if (values.length > ARGUMENTS_MAX) return { sql, rows: 'hashed' };
  const names = values.map((_, position) => `c${position}`);
  return {
    sql: `SELECT 1 FROM (${sql} LIMIT -1 OFFSET 0) WHERE kontiki_add(${names.join()})`,
    rows: 'pauses',
  };
}
