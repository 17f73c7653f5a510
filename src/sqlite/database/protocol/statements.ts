// Converts between the statements and results of libSQL's interface and those that are sent.

import { types } from 'node:util';
import type { ReadConsistency } from '../../../common/requests/read-options.ts';
import { keepNames, recognizeAcrossCopies } from '../../../platform/copies.ts';
import { objectOf, prepareForKey } from '../../../platform/index-keys.ts';
import { formatValue } from '../../../raft/option-validation.ts';
import { statementsOf } from '../../rules/sql-text.ts';
import { kindOf } from '../../rules/statement-rules.ts';
import { withArray } from './named-parameters.ts';
import {
  type Failure,
  fromWire,
  toWire,
  type WireResult,
  type WireStatement,
  type WireValue,
} from './protocol.ts';
import { refusalIn } from './refusals.ts';

export type Value = null | string | number | bigint | ArrayBuffer;
export type InValue = Value | boolean | Uint8Array | Date;
export type InArgs = readonly InValue[] | Readonly<Record<string, InValue>>;
export type InStatement =
  string | { readonly sql: string; readonly args?: InArgs; readonly consistency?: ReadConsistency };
/** The type in which integers are returned. With `number`, one beyond 2^53 throws a RangeError. */
export type IntMode = 'number' | 'bigint' | 'string';

/** A row, whose values are available by position and by name. Only the names are enumerable. */
export interface Row {
  length: number;
  [position: number]: Value;
  [name: string]: Value;
}

export interface ResultSet {
  columns: string[];
  /** The declared type of each column, or an empty string for an expression. */
  columnTypes: string[];
  rows: Row[];
  rowsAffected: number;
  /** The rowid of the latest insert of the same call or transaction. Undefined for a query. */
  lastInsertRowid: bigint | undefined;
  toJSON(): unknown;
}

/** This refusal is a replicated result, so its text cannot change. It names methods that a client does not have. */
const ADVICE_OF_THE_ADAPTER = /^prepare\(\) takes exactly one SQL statement: use exec\(\) for several/;
const ADVICE_OF_THE_CLIENT =
  'expected exactly one SQL statement: use executeMultiple() for a script, or batch() for a list';

/** An error of SQL, with the fields of libSQL's `LibsqlError`. */
export class SqlError extends Error {
  override readonly name = 'SqlError';
  /** The primary result code, such as `SQLITE_CONSTRAINT`, or `CLIENT_CLOSED` or `TRANSACTION_CLOSED`. */
  readonly code: string;
  /** The extended result code, such as `SQLITE_CONSTRAINT_UNIQUE`. */
  readonly extendedCode: string;
  /** The number of the extended result code. */
  readonly rawCode: number | undefined;
  /** The position of the statement that failed in a batch or script, from 0. */
  readonly statementIndex: number | undefined;

  constructor(reported: Pick<Failure, 'message' | 'code'> & Partial<Failure>) {
    const failure = refusalIn(reported.message) ?? reported;
    const { message, code, rawCode, statementIndex } = failure;
    const primary = /^SQLITE_[A-Z]+/.exec(code)?.[0] ?? code;
    super(`${primary}: ${message.replace(ADVICE_OF_THE_ADAPTER, ADVICE_OF_THE_CLIENT)}`);
    this.code = primary;
    this.extendedCode = code;
    this.rawCode = rawCode;
    this.statementIndex = statementIndex;
    if (rawCode !== undefined) failures.set(this, { ...failure, rawCode });
  }
}
keepNames({ SqlError });
recognizeAcrossCopies(SqlError, /^SQLITE_|_CLOSED$/);

const failures = new WeakMap<object, Failure>();

/** Returns the failure from which a `SqlError` was made, unless it concerns the client and not the SQL. */
export function failureBehind(error: unknown): Failure | undefined {
  return failures.get(error as object);
}

export const misuse = (message: string, statementIndex?: number): SqlError =>
  new SqlError({ message, code: 'SQLITE_MISUSE', rawCode: 21, statementIndex });

/** How a client treats a statement. A `connection` statement would change a connection, which a client does not have. */
type Role = 'query' | 'write' | 'savepoint' | 'transaction' | 'connection';

const roles = new Map<string, Role>();
const ROLES_MAX = 500;
const CACHED_LENGTH_MAX = 10_000;
const INSPECTING_PRAGMA = /^(table_|index_|foreign_key_(list|check)|(integrity|quick)_check)/;

export function roleOf(sql: string): Role {
  let role = roles.get(sql);
  if (role !== undefined) return role;
  role = parseRole(sql);
  if (roles.size >= ROLES_MAX) roles.clear();
  if (sql.length <= CACHED_LENGTH_MAX) roles.set(sql, role);
  return role;
}

function parseRole(sql: string): Role {
  const [{ tokens = [] } = {}] = statementsOf(sql);
  const words = tokens.slice(0, 6).map(({ text }) => text);
  const [first = ''] = words;
  if (first === 'pragma') return roleOfPragma(words.slice(words[2] === '.' ? 3 : 1));
  if (/^(savepoint|release)$/.test(first) || (first === 'rollback' && words.includes('to')))
    return 'savepoint';
  if (/^(begin|commit|end|rollback)$/.test(first)) return 'transaction';
  return first === 'explain' || kindOf(tokens) === 'read' ? 'query' : 'write';
}

function roleOfPragma([name = '', ...value]: readonly string[]): Role {
  const isRead =
    value.length === 0 ? !/^(optimize|wal_checkpoint)$/.test(name) : INSPECTING_PRAGMA.test(name);
  if (isRead) return 'query';
  const isOff = name === 'foreign_keys' && !value.some((word) => /^(on|1|true|yes)$/.test(word));
  return isOff ? 'connection' : 'write';
}

export const isQuery = (sql: string): boolean => roleOf(sql) === 'query';

export function encodeStatement(
  statement: InStatement | readonly [string, InArgs?],
  args?: InArgs,
): WireStatement {
  const [sql, given = []] =
    typeof statement === 'string'
      ? [statement, args]
      : Array.isArray(statement)
        ? statement
        : [Object(statement).sql, Object(statement).args];
  if (typeof sql !== 'string' || typeof given !== 'object' || given === null)
    throw new TypeError(`expected SQL text or { sql, args }, found ${formatValue(statement)}`);
  if (Array.isArray(given)) return withArray(sql.trimStart(), [...given].map(encodeValue));
  const values = objectOf(
    Object.entries(given).map(([name, each]) => [name.replace(/^[:@$]/, ''), encodeValue(each)]),
  );
  return [sql.trimStart(), values];
}

/** Estimates the encoded size of a statement's values, with their names. Each character counts as one byte. */
export function sizeOfValues([, values]: WireStatement): number {
  let bytes = 0;
  for (const name of Array.isArray(values) ? [] : Object.keys(values ?? {})) bytes += name.length;
  for (const value of Object.values(values ?? {}))
    bytes += 8 + (((Array.isArray(value) ? value[0] : value) as string)?.length ?? 0);
  return bytes;
}

function encodeValue(value: unknown): WireValue {
  if (value instanceof Date) return encodeValue(value.valueOf());
  // Bytes are copied, because a statement can be sent after its caller has reused them.
  if (types.isUint8Array(value)) return Buffer.from(value);
  // `isArrayBuffer` is a native call, which numbers and strings should not pay for.
  if (typeof value === 'object' && types.isArrayBuffer(value)) return Buffer.from(new Uint8Array(value));
  if (typeof value === 'boolean') return BigInt(value);
  if (typeof value === 'string') return toWire(value);
  if (value === null) return value;
  if (typeof value !== 'number' && typeof value !== 'bigint')
    throw new TypeError(`${formatValue(value)} cannot be passed as an argument to the database`);
  if (typeof value === 'number' ? Number.isFinite(value) : BigInt.asIntN(64, value) === value) return value;
  throw new RangeError(`${value} is neither a finite number nor a 64-bit integer`);
}

export function decodeResult(
  [names, types, values, changes, rowid]: WireResult,
  intMode: IntMode,
): ResultSet {
  const columns = names.map(fromWire) as string[];
  const numbered = columns.find((name) => prepareForKey({}, name));
  const rows = values.map((cells) => {
    const row = Object.defineProperty({}, 'length', { value: cells.length }) as Row;
    if (numbered !== undefined) prepareForKey(row, numbered);
    for (const [at, cell] of cells.entries()) {
      const [name, value] = [columns[at] as string, decodeValue(fromWire(cell), intMode)];
      // The attributes are spelled out, because an earlier column may have this position as its name.
      Object.defineProperty(row, at, { value, enumerable: false, configurable: false, writable: false });
      if (!Object.hasOwn(row, name))
        Object.defineProperty(row, name, { value, enumerable: true, configurable: true, writable: true });
    }
    return row;
  });
  const result = {
    columns,
    columnTypes: [...types],
    rows,
    rowsAffected: changes,
    lastInsertRowid: rowid ?? undefined,
  };
  return Object.defineProperty(result, 'toJSON', { value: toJson }) as ResultSet;
}

function decodeValue(value: ReturnType<typeof fromWire>, intMode: IntMode): Value {
  if (types.isUint8Array(value)) {
    const { buffer, length } = value;
    // Bytes that fill their memory were allocated for this result, and need no copy unless they belong to another realm.
    const isOwn = buffer.byteLength === length && buffer.constructor === ArrayBuffer;
    return isOwn ? (buffer as ArrayBuffer) : new Uint8Array(value).buffer;
  }
  if (typeof value !== 'bigint' || intMode === 'bigint') return value;
  if (intMode === 'string') return String(value);
  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw new RangeError(`a number cannot hold the integer ${value}: use the option intMode: 'bigint'`);
}

function toJson(this: ResultSet): unknown {
  const plain = (value: Value | undefined): unknown =>
    typeof value === 'object' && value !== null
      ? Buffer.from(value).toString('base64')
      : typeof value === 'bigint'
        ? String(value)
        : value;
  const rows = this.rows.map((row) => Array.from(row, plain));
  return { ...this, rows, lastInsertRowid: plain(this.lastInsertRowid) ?? null };
}
