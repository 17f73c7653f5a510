import { codeOf, messageOf } from '../../platform/thrown-value.ts';

/** The part of a driver's connection that the adapter uses. `node:sqlite` and `better-sqlite3` both have it. */
export interface DriverConnection {
  prepare(sql: string): unknown;
  exec(sql: string): unknown;
  function(name: string, options: never, implementation: never): unknown;
  close(): unknown;
}

/** Opens a new connection to the database file at `path`, and creates the file if it is missing. */
export type Connect = (path: string) => DriverConnection;

/** A value as the drivers return it when they read integers exactly. */
export type DriverValue = null | number | bigint | string | Uint8Array;
export type DriverRow = Record<string, DriverValue>;

export interface DriverStatement {
  run(...values: DriverValue[]): { changes: number | bigint; lastInsertRowid: number | bigint };
  get(...values: DriverValue[]): DriverRow | undefined;
  all(...values: DriverValue[]): DriverRow[];
  iterate(...values: DriverValue[]): IterableIterator<DriverRow>;
  /** In `better-sqlite3`, false if the statement returns no rows, in which case only `run` is allowed. */
  readonly reader?: boolean;
  columns(): readonly { readonly name: string; readonly type?: string | null }[];
  setReturnArrays?(enabled: boolean): unknown;
  raw?(enabled: boolean): unknown;
  setReadBigInts?(enabled: boolean): unknown;
  safeIntegers?(enabled: boolean): unknown;
}

/** Prepares a statement that returns every integer as a bigint. */
export function prepare(connection: DriverConnection, sql: string): DriverStatement {
  const statement = connection.prepare(sql) as DriverStatement;
  statement.setReadBigInts?.(true);
  statement.safeIntegers?.(true);
  return statement;
}

/** Defines or overrides an SQL function, which receives integers as bigints. A null `arity` allows any number of arguments. */
export function defineFunction(
  connection: DriverConnection,
  name: string,
  { deterministic, arity }: { deterministic: boolean; arity: number | null },
  implementation: (...values: DriverValue[]) => DriverValue,
): void {
  const options = { deterministic, varargs: arity === null, useBigIntArguments: true, safeIntegers: true };
  // The drivers take the number of arguments from the function's length.
  Object.defineProperty(implementation, 'length', { value: arity ?? 0 });
  connection.function(name, options as never, implementation as never);
}

export function quoteName(name: DriverValue | undefined): string {
  return `"${String(name).replaceAll('"', '""')}"`;
}

/**
 * Classifies an error of a driver. A `statement` error follows from the SQL and the data, so every replica gets it.
 * A `damage` error means that the files are corrupt. Every other error is `local`, such as a full or failing disk,
 * a lock or a lack of memory.
 */
export function classifyError(error: unknown): 'statement' | 'damage' | 'local' {
  // `node:sqlite` throws this for a large integer that it must pass to a function without `useBigIntArguments`.
  if (codeOf(error) === 'ERR_OUT_OF_RANGE' && messageOf(error).startsWith(UNSAFE_INTEGER)) return 'statement';
  // FTS5 reports mistakes such as deleting a row that it never indexed in this way. The file is intact.
  // An R-tree reports a lock when one statement writes it while it reads it. No other connection is involved.
  if (/^SQLITE_(CORRUPT|LOCKED)_VTAB$/.test(extendedCodeOf(error)?.code ?? '')) return 'statement';
  const name = resultCodeOf(error);
  if (name === 'CORRUPT' || name === 'NOTADB') return 'damage';
  if (name === 'ERROR') return /^unsupported file format$/.test(messageOf(error)) ? 'damage' : 'statement';
  return name === 'TOOBIG' || name === 'CONSTRAINT' || name === 'MISMATCH' ? 'statement' : 'local';
}

/** Whether SQLite has failed for lack of disk space, or at its limit on pages. The error may be a cause of this one. */
export function isOutOfSpace(error: unknown, depth = 0): boolean {
  const code = codeOf(error);
  const { errcode, cause } = Object(error);
  if (errcode === 13 || errcode === 4874 || code === 'SQLITE_FULL' || code === 'SQLITE_IOERR_SHMSIZE')
    return true;
  return cause !== undefined && depth < 4 && isOutOfSpace(cause, depth + 1);
}

/**
 * Whether SQLite may have failed to write a file, as it does on a broken disk and at a quota. A network file system may
 * report its quota only at the sync. The error may be a cause of this one.
 */
export function isWriteError(error: unknown, depth = 0): boolean {
  const { errcode, cause } = Object(error);
  if (errcode === 778 || codeOf(error) === 'SQLITE_IOERR_WRITE') return true;
  if (errcode === 1034 || codeOf(error) === 'SQLITE_IOERR_FSYNC') return true;
  return cause !== undefined && depth < 4 && isWriteError(cause, depth + 1);
}

/** Returns the extended result code of a `statement` error, as a name and a number, whichever the driver reports. */
export function extendedCodeOf(
  error: unknown,
): { readonly code: string; readonly rawCode: number } | undefined {
  const { errcode } = Object(error) as { errcode?: unknown };
  const code = codeOf(error);
  const found = EXTENDED_CODES.find(
    ([name, number]) =>
      errcode === number || code === `SQLITE_${name}` || code === `UNKNOWN_SQLITE_ERROR_${number}`,
  );
  return found && { code: `SQLITE_${found[0]}`, rawCode: found[1] };
}

const CONSTRAINTS =
  'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE';
const EXTENDED_CODES: readonly (readonly [name: string, number: number])[] = [
  ...Object.entries({
    ERROR: 1,
    TOOBIG: 18,
    CONSTRAINT: 19,
    MISMATCH: 20,
    CORRUPT_VTAB: 267,
    LOCKED_VTAB: 518,
  }),
  ...CONSTRAINTS.split(' ').map((name, at) => [`CONSTRAINT_${name}`, 19 + 256 * (at + 1)] as const),
];

function resultCodeOf(error: unknown): string | undefined {
  const { errcode } = Object(error) as { errcode?: unknown };
  // The low byte of an extended result code is its primary code.
  if (typeof errcode === 'number') return RESULT_CODES[errcode & 0xff];
  return /^SQLITE_([A-Z]+)/.exec(String(codeOf(error)))?.[1];
}

const UNSAFE_INTEGER = 'Value is too large to be represented as a JavaScript number';

/** The primary result codes that `classifyError` distinguishes. `node:sqlite` reports only the number. */
const RESULT_CODES: Readonly<Record<number, string>> = {
  1: 'ERROR',
  11: 'CORRUPT',
  18: 'TOOBIG',
  19: 'CONSTRAINT',
  20: 'MISMATCH',
  26: 'NOTADB',
};
