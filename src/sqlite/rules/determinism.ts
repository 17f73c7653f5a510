import { CommandRefused } from '../../common/errors.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import { shake256 } from '../../platform/bytes/digest.ts';
import {
  type DriverConnection,
  type DriverStatement,
  type DriverValue,
  defineFunction,
  prepare,
  quoteName,
} from '../base/driver.ts';
import { ChangedDates } from './changed-dates.ts';
import { DATE_FUNCTIONS, dateFunction, refuseCall } from './date-functions.ts';

/**
 * The greatest rowid that a command may choose. After the greatest 64-bit rowid, SQLite picks random ones, or with
 * AUTOINCREMENT fails as if the disk were full. The margin of 2^40 is for the rowids that SQLite assigns.
 */
export const ROWID_MAX = 2n ** 63n - 2n ** 40n;

/** Removes the sources of nondeterminism that the SQL text does not show from the connection of the commands. */
export class Determinism {
  readonly changedDates = new ChangedDates();
  readonly #connection: DriverConnection;
  readonly #resets: readonly DriverStatement[];
  #guardCount = 0;
  #stamp: Stamp | undefined;
  #statements = 0;
  #draws = 0;
  /** Counts the random values of all statements. */
  drawsTotal = 0;
  /** The date functions that an index depends on. With the current time, its entries could not be found again. */
  indexed: ReadonlySet<string> = new Set();

  /** @param unchanged - Another connection, which still has the built-in date functions. */
  constructor(connection: DriverConnection, unchanged: DriverConnection) {
    this.#connection = connection;
    // An override also applies in column defaults, triggers and views. It must take as many arguments as the
    // built-in function, or a command could store a schema that every other connection rejects as corrupt.
    const stamped: Record<string, (length: DriverValue) => DriverValue> = {
      random: () => {
        const value = this.#draw(8).readBigInt64LE();
        // SQLite never returns the least integer, whose `abs()` overflows.
        return value === -(2n ** 63n) ? 0n : value;
      },
      randomblob: (length) => this.#draw(Math.max(1, Math.trunc(Number(length)) || 1)),
      current_date: () => this.#now().slice(0, 10),
      current_time: () => this.#now().slice(11, 19),
      current_timestamp: () => this.#now().slice(0, 19),
    };
    for (const [name, arity] of Object.entries(REFUSED_FUNCTIONS))
      defineFunction(connection, name, { deterministic: false, arity }, (value = null) =>
        this.#stamp === undefined
          ? refuseCall(`${name}()`)
          : (stamped[name]?.(value) ?? refuseCall(`${name}()`)),
      );
    for (const name of DATE_FUNCTIONS) {
      const arity = name === 'timediff' ? 2 : null;
      defineFunction(
        connection,
        name,
        { deterministic: true, arity },
        dateFunction(unchanged, name, () => this.#nowFor(name), this.changedDates),
      );
    }
    connection.exec('CREATE TEMP TABLE kontiki_reset (unused)');
    this.#resets = [
      prepare(connection, 'REPLACE INTO temp.kontiki_reset (rowid) VALUES (0)'),
      prepare(connection, 'DELETE FROM temp.kontiki_reset WHERE 0'),
    ];
    this.guardRowids();
  }

  /** Sets the time and the seed of the following statements. Without a stamp, their functions are refused. */
  useStamp(stamp: Stamp | undefined): void {
    this.#stamp = stamp;
    this.#statements = 0;
  }

  /** Gives a statement its own random numbers, so that they do not depend on how much of an earlier one was read. */
  beginStatement(): void {
    this.#statements += 1;
    this.#draws = 0;
  }

  #draw(bytes: number): Buffer {
    if (bytes > RANDOM_BYTES_MAX) throw new CommandRefused('string or blob too big');
    this.#draws += 1;
    this.drawsTotal += 1;
    return shake256(`${this.#stamp?.seed} ${this.#statements} ${this.#draws}`, bytes);
  }

  #now(): string {
    return new Date(this.#stamp?.time ?? 0).toISOString().slice(0, -1).replace('T', ' ');
  }

  #nowFor(name: string): string | null {
    if (this.#stamp === undefined) return null;
    if (!this.indexed.has(name)) return this.#now();
    throw new CommandRefused(
      `${name}('now') is not allowed, because an index or a generated column uses ${name}(): write ${name}(CURRENT_TIMESTAMP)`,
    );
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
    if (SCHEMAS.some((schema) => prepare(connection, hiddenRowid(schema)).get() !== undefined))
      throw new CommandRefused('a column may not be named _rowid_');
    for (const { schema, name } of SCHEMAS.flatMap((one) =>
      prepare(connection, unguardedTables(one)).all(),
    )) {
      for (const [event, condition] of GUARDED_EVENTS) {
        this.#guardCount += 1;
        connection.exec(
          `CREATE TEMP TRIGGER kontiki_guard_${schema}_${this.#guardCount} BEFORE ${event} ON ${schema}.${quoteName(name)}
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

const SCHEMAS = ['main', 'temp'];
const RANDOM_BYTES_MAX = 256 * 1024 * 1024;

const unguardedTables = (schema: string): string => `
  SELECT '${schema}' AS schema, name FROM ${schema}.sqlite_schema AS own
  WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND ('${schema}' = 'main' OR name NOT GLOB 'kontiki_*')
    AND name NOT IN (SELECT tbl_name FROM temp.sqlite_schema WHERE name GLOB 'kontiki_guard_${schema}_*')
    AND (SELECT NOT wr AND type = 'table' FROM pragma_table_list(own.name) WHERE schema = '${schema}')`;

const hiddenRowid = (schema: string): string => `
  SELECT 1 FROM ${schema}.sqlite_schema AS own
  WHERE type = 'table' AND instr(lower(sql), '_rowid_')
    AND EXISTS (SELECT 1 FROM pragma_table_xinfo(own.name, '${schema}') WHERE lower(name) = '_rowid_')`;

/** The number of arguments of each function that a command may not call without a stamp. */
const REFUSED_FUNCTIONS = {
  random: 0,
  randomblob: 1,
  current_date: 0,
  current_time: 0,
  current_timestamp: 0,
  total_changes: 0,
};
