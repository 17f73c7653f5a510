import { StateDamaged } from '../../common/errors.ts';
import type { StateCommit, StatePosition, StoredState } from '../../node/base/persistence.ts';
import { unsupportedFormat } from '../../node/persistence/unsupported-format.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import { type DriverConnection, type DriverStatement, prepare } from '../base/driver.ts';

/**
 * The version of the database's format. `PRAGMA user_version` is taken: it counts the user's migrations. A
 * `provisional` database has applied no command. Its initial steps need the second rules, and run again once the log
 * has a stamp for them. `secondCommands` has the second rules and command format 2, and `thirdCommands` format 3.
 */
export const FORMATS = {
  firstRules: 1,
  secondRules: 2,
  provisional: 3,
  secondCommands: 4,
  thirdCommands: 5,
} as const;
export type Format = (typeof FORMATS)[keyof typeof FORMATS];

const BY_COMMAND_FORMAT: readonly Format[] = [
  FORMATS.secondRules,
  FORMATS.secondCommands,
  FORMATS.thirdCommands,
];
export const LATEST_COMMAND_FORMAT: number = BY_COMMAND_FORMAT.length;

export function commandFormatIn(format: Format): number {
  return Math.max(1, BY_COMMAND_FORMAT.indexOf(format) + 1);
}

/** Returns the format of a database that has activated stamps and this command format. */
export function formatFor(commandFormat: number): Format {
  return BY_COMMAND_FORMAT[commandFormat - 1] as Format;
}

/** The tables that hold Kontiki's position and records beside the user's data. */
export class LibraryState {
  #format: Format;
  readonly #connection: DriverConnection;
  readonly #setPosition: DriverStatement;
  readonly #put: DriverStatement;
  readonly #delete: DriverStatement;

  constructor(connection: DriverConnection) {
    this.#connection = connection;
    this.#format = checkFormat(connection);
    connection.exec(`
      CREATE TABLE IF NOT EXISTS kontiki_position (
        id INTEGER PRIMARY KEY, log_index INTEGER NOT NULL, term INTEGER NOT NULL, cluster TEXT NOT NULL,
        checksum INTEGER NOT NULL);
      CREATE TABLE IF NOT EXISTS kontiki_records (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID`);
    this.#setPosition = prepare(connection, 'REPLACE INTO kontiki_position VALUES (1, ?, ?, ?, ?)');
    this.#put = prepare(connection, 'REPLACE INTO kontiki_records VALUES (?, ?)');
    this.#delete = prepare(connection, 'DELETE FROM kontiki_records WHERE key = ?');
  }

  get format(): Format {
    return this.#format;
  }

  /** Must be called inside a transaction that is never rolled back. */
  setFormat(format: Format): void {
    this.#connection.exec(`UPDATE kontiki_format SET version = ${format}`);
    this.#format = format;
  }

  /** Reads the records at once, so that damage to them is found while the database is being opened. */
  read(): StoredState | null {
    const row = prepare(this.#connection, 'SELECT * FROM kontiki_position').get();
    if (row === undefined) return null;
    const position: StatePosition = {
      index: Number(row.log_index),
      term: Number(row.term),
      cluster: String(row.cluster),
    };
    if (row.checksum !== checksumOf(position))
      throw new StateDamaged('the position in the SQLite database does not match its checksum');
    const records = prepare(this.#connection, 'SELECT key, value FROM kontiki_records')
      .all()
      .map(({ key, value }) => [String(key), value as Uint8Array] as const);
    return { position, records };
  }

  /** Must be called inside a transaction. */
  write({ position, records }: StateCommit): void {
    this.#setPosition.run(
      BigInt(position.index),
      BigInt(position.term),
      position.cluster,
      checksumOf(position),
    );
    for (const [key, value] of records) {
      if (value === null) this.#delete.run(key);
      else this.#put.run(key, value);
    }
  }

  /** Replaces the position and all records in a transaction of its own. */
  replace(state: StateCommit): void {
    this.#connection.exec('BEGIN; DELETE FROM kontiki_records');
    this.write(state);
    this.#connection.exec('COMMIT');
  }
}

/** Marks a new database with the first format, and refuses an unknown one before any of its other tables is touched. */
function checkFormat(connection: DriverConnection): Format {
  connection.exec(`CREATE TABLE IF NOT EXISTS kontiki_format AS SELECT ${FORMATS.firstRules} AS version`);
  const found = prepare(connection, 'SELECT version FROM kontiki_format').get()?.version;
  if (typeof found !== 'bigint' || found < 1n)
    throw new StateDamaged('the SQLite database has lost the version of its format');
  const supported = FORMATS.thirdCommands;
  if (found > supported) throw unsupportedFormat('the SQLite database', { found, supported });
  return Number(found) as Format;
}

/** SQLite has no checksums of its own, and a flipped bit in the index would skip or repeat commands. */
function checksumOf({ index, term, cluster }: StatePosition): bigint {
  return BigInt(crc32(Buffer.from(`${index} ${term} ${cluster}`)));
}
