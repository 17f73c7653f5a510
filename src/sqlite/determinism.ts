import { CommandRefused } from '../common/errors.ts';
import { bufferOf } from '../platform/buffer-of.ts';
import {
  type DriverConnection,
  type DriverStatement,
  type DriverValue,
  defineFunction,
  prepare,
  quoteName,
} from './driver.ts';

/**
 * The greatest rowid that a command may choose. After the greatest 64-bit rowid, SQLite picks random ones, or with
 * AUTOINCREMENT fails as if the disk were full. The margin of 2^40 is for the rowids that SQLite assigns.
 */
export const ROWID_MAX = 2n ** 63n - 2n ** 40n;

/** Removes the sources of nondeterminism that the SQL text does not show from the connection of the commands. */
export class Determinism {
  readonly #connection: DriverConnection;
  readonly #resets: readonly DriverStatement[];
  #guardCount = 0;

  /** @param unchanged - Another connection, which still has the built-in date functions. */
  constructor(connection: DriverConnection, unchanged: DriverConnection) {
    this.#connection = connection;
    // An override also applies in column defaults, triggers and views. It must take as many arguments as the
    // built-in function, or a command could store a schema that every other connection rejects as corrupt.
    for (const [name, arity] of Object.entries(REFUSED_FUNCTIONS))
      defineFunction(connection, name, { deterministic: false, arity }, () => refuse(`${name}()`));
    for (const name of DATE_FUNCTIONS) {
      const arity = name === 'timediff' ? 2 : null;
      defineFunction(connection, name, { deterministic: true, arity }, dateFunction(unchanged, name));
    }
    connection.exec('CREATE TEMP TABLE kontiki_reset (unused)');
    this.#resets = [
      prepare(connection, 'REPLACE INTO temp.kontiki_reset (rowid) VALUES (0)'),
      prepare(connection, 'DELETE FROM temp.kontiki_reset WHERE 0'),
    ];
    this.guardRowids();
  }

  /** Sets `last_insert_rowid()` and `changes()` to 0. Their old values would not survive a restart. */
  resetConnectionState(): void {
    for (const statement of this.#resets) statement.run();
  }

  /**
   * Enforces `ROWID_MAX` on the tables that have no guard yet. Temporary triggers see the rows that other triggers
   * write, and are not part of the replicated schema.
   */
  guardRowids(): void {
    const connection = this.#connection;
    if (prepare(connection, HIDDEN_ROWID).get() !== undefined)
      throw new CommandRefused('a column may not be named _rowid_');
    for (const { name } of prepare(connection, UNGUARDED_TABLES).all()) {
      for (const [event, condition] of GUARDED_EVENTS) {
        this.#guardCount += 1;
        connection.exec(
          `CREATE TEMP TRIGGER kontiki_guard_${this.#guardCount} BEFORE ${event} ON main.${quoteName(name)}
           WHEN new._rowid_ > ${ROWID_MAX} ${condition}
           BEGIN SELECT RAISE(ABORT, 'a rowid above ${ROWID_MAX} is not allowed'); END`,
        );
      }
    }
  }
}

const GUARDED_EVENTS = [
  ['INSERT', ''],
  ['UPDATE', 'AND new._rowid_ <> old._rowid_'],
] as const;

const UNGUARDED_TABLES = `
  SELECT name FROM main.sqlite_schema AS own
  WHERE type = 'table' AND name NOT GLOB 'sqlite_*'
    AND name NOT IN (SELECT tbl_name FROM temp.sqlite_schema)
    AND (SELECT NOT wr FROM pragma_table_list(own.name) WHERE schema = 'main')`;

const HIDDEN_ROWID = `
  SELECT 1 FROM main.sqlite_schema AS own
  WHERE type = 'table' AND instr(lower(sql), '_rowid_')
    AND EXISTS (SELECT 1 FROM pragma_table_xinfo(own.name) WHERE lower(name) = '_rowid_')`;

/** The number of arguments of each function that a command may not call. */
const REFUSED_FUNCTIONS = {
  random: 0,
  randomblob: 1,
  current_date: 0,
  current_time: 0,
  current_timestamp: 0,
  total_changes: 0,
};

const DATE_FUNCTIONS = ['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', 'timediff'];

/** Returns a date function that refuses the current time and the time zone, which can also arrive as data. */
function dateFunction(unchanged: DriverConnection, name: string): (...values: DriverValue[]) => DriverValue {
  const byArity = new Map<number, DriverStatement>();
  return (...values) => {
    const [time, ...modifiers] = values.slice(name === 'strftime' ? 1 : 0).map(keywordOf);
    if (time === undefined) refuse(`${name}() without a time`);
    for (const word of name === 'timediff' ? [time, ...modifiers] : [time])
      if (/^(now|subsec|subsecond)$/.test(word)) refuse(`${name}('${word}')`);
    for (const word of modifiers)
      if (word === 'localtime' || word === 'utc') refuse(`${name}(..., '${word}')`);
    let statement = byArity.get(values.length);
    if (statement === undefined) {
      statement = prepare(unchanged, `SELECT ${name}(${values.map(() => '?').join()}) AS value`);
      byArity.set(values.length, statement);
    }
    return statement.get(...values)?.value ?? null;
  };
}

/** SQLite reads a keyword from a string or a blob, in any case, and up to the first zero byte. */
function keywordOf(value: DriverValue): string {
  const text = value instanceof Uint8Array ? bufferOf(value).toString('latin1') : String(value);
  return (text.split('\0', 1)[0] ?? '').toLowerCase();
}

function refuse(call: string): never {
  throw new CommandRefused(
    `${call} is not allowed in a command, because it differs between replicas: pass the value as a parameter`,
  );
}
