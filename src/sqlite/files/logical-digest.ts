import { sha256 } from '../../platform/bytes/digest.ts';
import type { Clock } from '../../platform/clock.ts';
import { Slices } from '../../platform/slices.ts';
import { sleep } from '../../platform/timer.ts';
import {
  type DriverConnection,
  type DriverRow,
  type DriverStatement,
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
const OWN_TABLES = `'kontiki_format', 'kontiki_position', 'kontiki_records'`;

/**
 * Hashes the schema, every row with its rowid, and the number of entries in each index. The result does not depend on
 * the layout of the pages, on Kontiki's own tables, or on the version of SQLite.
 */
export async function logicalDigest(view: ReadView, clock: Clock, hasSecondRules: boolean): Promise<string> {
  const hash = sha256();
  let text = '';
  const slices = new Slices(clock);
  slices.begin(DIGEST_SLICE_MS);
  for (const row of rowsOf(view.reader, hasSecondRules)) {
    for (const name in row) {
      const value = row[name];
      text += typeof value === 'number' ? `r${value},` : `${value},`;
    }
    if (row !== null) text += '\n';
    if (text.length >= HASHED_LENGTH) {
      hash.update(Buffer.from(text, 'latin1'));
      text = '';
    }
    if (!slices.isOver()) continue;
    const backlog = view.walGrowthBytes() / BACKLOG_BYTES;
    await (backlog > 0 && backlog < 1 ? sleep(clock, PAUSE_MS) : slices.next());
    slices.begin(DIGEST_SLICE_MS * Math.min(Math.max(1, backlog), SLICE_GROWTH_MAX));
    view.assertOpen();
  }
  hash.update(Buffer.from(text, 'latin1'));
  return hash.finish();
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

/** Yields null for a row that is read, so that a corrupt page is found, but that is not hashed. */
function* rowsOf(reader: DriverConnection, hasSecondRules: boolean): Generator<DriverRow | null> {
  const objects = prepare(
    reader,
    `SELECT type, name, tbl_name, hex(sql) AS sql FROM sqlite_schema
     WHERE name NOT IN (${OWN_TABLES}) ORDER BY type, name`,
  ).all();
  for (const { type, name, tbl_name: table, sql = null } of objects) {
    yield { sql };
    let scan: string | null = null;
    // The layout of a full-text index depends on the version of SQLite, so only its content and sizes are hashed.
    const isLayout = type === 'table' && isFullTextIndex(reader, String(name));
    if (isLayout) scan = `SELECT * FROM ${quoteName(name)}`;
    // VACUUM renumbers the rows of this table.
    else if (hasSecondRules && name === 'sqlite_sequence')
      scan = 'SELECT hex(name), quote(seq) FROM sqlite_sequence ORDER BY 1, 2';
    else if (type === 'table') scan = selectAll(reader, String(name));
    else if (type === 'index') scan = walkIndex(reader, String(table), String(name));
    if (scan === null) continue;
    const statement = prepare(reader, scan);
    iterated.add(statement);
    try {
      for (const row of statement.iterate()) yield isLayout ? null : row;
    } finally {
      iterated.delete(statement);
    }
  }
}

/**
 * Returns a statement that visits every entry of an index, so that a corrupt page is found before a snapshot keeps
 * it. Returns null for a partial index, which SQLite uses only if the statement repeats its condition.
 */
function walkIndex(reader: DriverConnection, table: string, index: string): string | null {
  const row = prepare(reader, 'SELECT partial FROM pragma_index_list(?) WHERE name = ?').get(table, index);
  if (row?.partial !== 0n) return null;
  return `SELECT NULL AS c FROM ${quoteName(table)} INDEXED BY ${quoteName(index)}`;
}

function isFullTextIndex(reader: DriverConnection, table: string): boolean {
  return (
    /_(data|idx)$/.test(table) &&
    prepare(reader, 'SELECT type FROM pragma_table_list(?)').get(table)?.type === 'shadow'
  );
}

/** Returns a statement that reads a table in its stored order, which needs no sorting. */
function selectAll(reader: DriverConnection, table: string): string | null {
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
  return `SELECT ${values.join()} FROM ${quoteName(table)} AS own ORDER BY ${order.join()}`;
}
