// The journal of `sqlDatabase`, in command format 2. Its tables are replicated state, which only log entries change.
import { StateDamaged } from '../../../common/errors.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { ContentPart } from '../../../storage/library-format.ts';
import { type DriverConnection, prepare } from '../../base/driver.ts';
import type { AppliedStep } from './comparison.ts';
import type { StepIdentity } from './steps.ts';

/**
 * How a step came into the journal. Only the text of a `logged` one is known to be what ran. The others ran before the
 * journal began, or before an import. A `retired` one is not a migration by today's reading of its folder.
 */
export type Origin = 'logged' | 'unverified' | 'retired' | 'imported';

export interface JournalRow extends AppliedStep {
  readonly origin: Origin;
  /** The index of the entry that added the row. */
  readonly index: Index;
}

/** The content of an activation, which is stored in the log as JSON. Its meaning must never change. */
export interface JournalChange {
  /** The rows to append. The `logged` ones run first. */
  readonly steps: readonly NewRow[];
  /** Further identities of existing rows, whose positions count from 0. */
  readonly aliases: readonly (readonly [position: number, identity: StepIdentity])[];
}

export interface NewRow {
  readonly identities: readonly StepIdentity[];
  readonly origin: Origin;
  /**
   * The text of the step. A function has none, so a replica runs its own. The number counts only the functions of the
   * list, from 0, because files can be added before them.
   */
  readonly source: string | number | null;
}

export function readJournal(connection: DriverConnection): JournalRow[] {
  return prepare(connection, 'SELECT * FROM kontiki_migrations ORDER BY position')
    .all()
    .map((row) => ({
      identities: parseStored(String(row.identities)),
      sql: row.sql as string | null,
      origin: row.origin as Origin,
      isRetired: row.origin === 'retired',
      index: Number(row.log_index),
    }));
}

/** Must be called inside the transaction in which the steps have run. */
export function writeJournal(
  writer: DriverConnection,
  change: JournalChange,
  index: Index,
  timeMs: number,
): void {
  writer.exec(`CREATE TABLE IF NOT EXISTS kontiki_migrations (
    position INTEGER PRIMARY KEY, name TEXT, origin TEXT NOT NULL, log_index INTEGER NOT NULL,
    recorded_at INTEGER NOT NULL, identities TEXT NOT NULL, sql TEXT)`);
  const insert = prepare(writer, 'INSERT INTO kontiki_migrations VALUES (NULL, ?, ?, ?, ?, ?, ?)');
  for (const { identities, origin, source } of change.steps) {
    const sql = typeof source === 'string' ? source : null;
    insert.run(
      identities[0]?.name ?? null,
      origin,
      BigInt(index),
      BigInt(timeMs),
      JSON.stringify(identities),
      sql,
    );
  }
  const select = prepare(writer, 'SELECT identities FROM kontiki_migrations WHERE position = ?');
  const update = prepare(writer, 'UPDATE kontiki_migrations SET name = ?, identities = ? WHERE position = ?');
  for (const [position, identity] of change.aliases) {
    const known = parseStored<StepIdentity[]>(String(select.get(BigInt(position + 1))?.identities));
    update.run(identity.name, JSON.stringify([...known, identity]), BigInt(position + 1));
  }
}

export function encodeChange(change: JournalChange): Uint8Array {
  return Buffer.from(JSON.stringify(change));
}

/** A first part discards those of an activation that a deposed leader did not complete. */
export function storePart(writer: DriverConnection, { isFirst, bytes }: ContentPart): void {
  writer.exec('CREATE TABLE IF NOT EXISTS kontiki_parts (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)');
  if (isFirst) discardParts(writer);
  prepare(writer, 'INSERT INTO kontiki_parts VALUES (NULL, ?)').run(bytes);
}

export function storedChange(writer: DriverConnection): JournalChange {
  const parts = prepare(writer, 'SELECT bytes FROM kontiki_parts ORDER BY id').all();
  return parseStored(Buffer.concat(parts.map(({ bytes }) => bytes as Uint8Array)).toString());
}

export function discardParts(writer: DriverConnection): void {
  writer.exec('DELETE FROM kontiki_parts');
}

/** Refuses a value that is not an object, because SQLite reads a row that has turned to zeros as NULLs, without an error. */
function parseStored<T>(json: string): T {
  try {
    const value = JSON.parse(json);
    if (typeof value !== 'object' || value === null) throw new TypeError(`${json} is not an object`);
    return value;
  } catch (cause) {
    throw new StateDamaged('the journal of migrations in the SQLite database is damaged', { cause });
  }
}
