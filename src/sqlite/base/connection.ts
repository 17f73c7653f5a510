import { isPromiseLike } from '../../platform/promise-like.ts';

/** A value of a column. An integer is a bigint only if a number cannot hold it exactly. */
export type SqlValue = null | number | bigint | string | Uint8Array;
export type SqlRow = Record<string, SqlValue>;

/**
 * The values for `?` and `?1`, or one object with the values for `:name`, `@name` and `$name`, whose keys have no
 * prefix. A whole number is bound as an INTEGER, and a boolean as 0 or 1.
 */
export type SqlParameters =
  readonly (SqlValue | boolean)[] | readonly [Readonly<Record<string, SqlValue | boolean>>];

export interface RunResult {
  /** The number of rows that the statement inserted, updated or deleted. */
  readonly changes: number;
  /** The rowid of the latest insert of this command, or 0 if there was none. */
  readonly lastInsertRowid: number | bigint;
}

/**
 * The connection that `apply` and `query` receive. Its methods are those that `node:sqlite` and `better-sqlite3`
 * have in common. They throw `CommandRefused` for a syntax error, a violated constraint, an invalid parameter, or
 * SQL that cannot be replicated.
 */
export interface SqlConnection {
  /** Compiles one statement. Statements are cached by their text, so there is no need to keep the result. */
  prepare(sql: string): SqlStatement;
  /** Runs any number of statements that have no parameters. */
  exec(sql: string): void;
}

export interface SqlColumn {
  readonly name: string;
  /** The declared type of a table's column, or null for an expression. */
  readonly type: string | null;
}

/** The form in which a statement returns its rows. */
export interface RowShape {
  isRaw: boolean;
  hasBigInts: boolean;
}

export interface SqlStatement {
  /** Whether the statement returns rows. */
  readonly reader: boolean;
  /** Describes the columns of the rows. */
  columns(): SqlColumn[];
  /** Makes `get` and `all` return each row as an array, which keeps columns that have the same name. */
  raw(enabled?: boolean): this;
  /** Makes `get` and `all` return every integer as a bigint. */
  safeIntegers(enabled?: boolean): this;
  run(...parameters: SqlParameters): RunResult;
  /** Returns the first row, or undefined if there is none. */
  get<Row = SqlRow>(...parameters: SqlParameters): Row | undefined;
  /** Returns all rows. A statement that returns no rows is run, and gives an empty array. */
  all<Row = SqlRow>(...parameters: SqlParameters): Row[];
}

/** The methods of `SqlRunner` behind a connection. */
interface Runner {
  /** Compiles the statement, and returns whether it has rows. */
  check(sql: string): boolean;
  columns(sql: string): SqlColumn[];
  exec(sql: string): void;
  run(sql: string, parameters: SqlParameters): RunResult;
  rows(sql: string, parameters: SqlParameters, isFirstEnough: boolean, shape: RowShape): unknown[];
}

/** Returns a connection that looks up its runner for every call, so its statements stay valid after a restore. */
export function connectionOf(runner: () => Runner): SqlConnection {
  return {
    exec: (sql) => runner().exec(sql),
    prepare(sql) {
      const shape: RowShape = { isRaw: false, hasBigInts: false };
      return {
        reader: runner().check(sql),
        columns: () => runner().columns(sql),
        raw(enabled = true) {
          shape.isRaw = enabled;
          return this;
        },
        safeIntegers(enabled = true) {
          shape.hasBigInts = enabled;
          return this;
        },
        run: (...parameters) => runner().run(sql, parameters),
        get: <Row>(...parameters: SqlParameters) =>
          runner().rows(sql, parameters, true, shape)[0] as Row | undefined,
        all: <Row>(...parameters: SqlParameters) => runner().rows(sql, parameters, false, shape) as Row[],
      };
    },
  };
}

/** Refuses the result of a user's function that would go on using the connection after its command has ended. */
export function synchronous<T>(result: T): T {
  if (!isPromiseLike(result)) return result;
  Promise.resolve(result).catch(() => {});
  throw new TypeError(
    'a function that changes the SQLite database must be synchronous, but it returned a promise',
  );
}
