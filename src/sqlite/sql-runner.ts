import { CommandRefused } from '../common/errors.ts';
import { bufferOf } from '../platform/buffer-of.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { formatValue } from '../raft/option-validation.ts';
import type { RunResult, SqlParameters, SqlRow, SqlValue } from './connection.ts';
import {
  classifyError,
  type DriverConnection,
  type DriverRow,
  type DriverValue,
  prepare,
  type RunnableStatement,
} from './driver.ts';
import { ExactQueries } from './exact-queries.ts';
import { type ParsedStatement, statementsOf, type Token } from './sql-text.ts';
import { kindOf, outerWordsOf, type StatementKind } from './statement-rules.ts';

/** The differences between the runner of commands and the runner of queries. */
export interface RunnerRole {
  /** Returns the reason why a statement is refused, or null. */
  whyNot(tokens: readonly Token[]): string | null;
  /** Runs a statement that changes the schema. */
  changeSchema?(change: () => void): void;
  /** Called with an error that other replicas need not get, before it is thrown. */
  failed(error: unknown): void;
  /** Whether to use `ExactQueries`. Commands may not, because their old entries must replay as they first did. */
  readonly isExact?: boolean;
}

interface Compiled extends Pick<ParsedStatement, 'parameters'> {
  readonly statement: RunnableStatement;
  readonly kind: StatementKind | null;
  readonly returnsRows: boolean;
}

const CACHED_STATEMENTS_MAX = 200;
const CACHED_SQL_LENGTH_MAX = 10_000;

/**
 * Runs the user's SQL on one connection, with the same values and errors on every driver. An error that every
 * replica gets becomes `CommandRefused`.
 */
export class SqlRunner {
  readonly #connection: DriverConnection;
  readonly #role: RunnerRole;
  readonly #exact: ExactQueries | null;
  readonly #cache = new Map<string, Compiled>();

  constructor(connection: DriverConnection, role: RunnerRole) {
    this.#connection = connection;
    this.#role = role;
    this.#exact = role.isExact === true ? new ExactQueries(connection) : null;
  }

  /** Forgets the prepared statements, which a driver may not describe correctly after a change of the schema. */
  clearCache(): void {
    this.#cache.clear();
  }

  check(sql: string): void {
    this.#guarded(() => this.#compiled(sql));
  }

  exec(sql: string): void {
    this.#guarded(() => {
      for (const parsed of parse(sql)) this.#run(this.#compile(parsed), []);
    });
  }

  run(sql: string, parameters: SqlParameters): RunResult {
    return this.#guarded(() => this.#run(this.#compiled(sql), parameters));
  }

  /** Returns the statement's rows. With `isFirstEnough`, it may leave out those after the first. */
  rows(sql: string, parameters: SqlParameters, isFirstEnough: boolean): SqlRow[] {
    return this.#guarded(() => {
      const compiled = this.#compiled(sql);
      if (!compiled.returnsRows) {
        this.#run(compiled, parameters);
        return [];
      }
      const values = bind(compiled, parameters);
      // A write always runs to its end, because SQLite reports a violated foreign key only there.
      if (!isFirstEnough || compiled.kind === 'write') return compiled.statement.all(...values).map(rowOf);
      const row = compiled.statement.get(...values);
      return row === undefined ? [] : [rowOf(row)];
    });
  }

  #run(compiled: Compiled, parameters: SqlParameters): RunResult {
    const { statement, kind, returnsRows } = compiled;
    const values = bind(compiled, parameters);
    let counts: { changes?: DriverValue; lastInsertRowid?: DriverValue };
    if (kind === 'write' && !returnsRows) counts = statement.run(...values);
    else {
      if (returnsRows) statement.all(...values);
      else this.#role.changeSchema?.(() => statement.run(...values));
      counts = this.#compiled(COUNTS).statement.get() ?? {};
    }
    return {
      changes: kind === 'write' ? Number(counts.changes) : 0,
      lastInsertRowid: readValue(counts.lastInsertRowid ?? 0) as number | bigint,
    };
  }

  #compiled(sql: string): Compiled {
    const cached = this.#cache.get(sql);
    if (cached !== undefined) return cached;
    const [parsed, another] = parse(sql);
    if (parsed === undefined || another !== undefined)
      throw new CommandRefused('prepare() takes exactly one SQL statement: use exec() for several');
    const compiled = this.#compile(parsed);
    if (this.#cache.size >= CACHED_STATEMENTS_MAX) this.clearCache();
    if (sql.length <= CACHED_SQL_LENGTH_MAX) this.#cache.set(sql, compiled);
    return compiled;
  }

  #compile(parsed: ParsedStatement): Compiled {
    const { sql, tokens, parameters } = parsed;
    const why = this.#role.whyNot(tokens);
    if (why !== null) throw new CommandRefused(why);
    const kind = kindOf(tokens);
    const returnsRows = kind === 'write' ? outerWordsOf(tokens).includes('returning') : kind !== 'schema';
    const statement =
      kind === 'read' && this.#exact !== null ? this.#exact.prepare(parsed) : prepare(this.#connection, sql);
    return { statement, kind, returnsRows, parameters };
  }

  #guarded<T>(body: () => T): T {
    try {
      return body();
    } catch (error) {
      if (error instanceof CommandRefused) throw error;
      if (classifyError(error) === 'statement') throw new CommandRefused(messageOf(error));
      this.#role.failed(error);
      throw error;
    }
  }
}

const COUNTS = 'SELECT changes() AS changes, last_insert_rowid() AS lastInsertRowid';

function parse(sql: unknown): Iterable<ParsedStatement> {
  if (typeof sql !== 'string') throw new CommandRefused(`SQL must be a string; found ${formatValue(sql)}`);
  if (sql.includes('\0')) throw new CommandRefused('SQL may not contain a zero character');
  return statementsOf(sql);
}

function bind({ parameters }: Compiled, given: SqlParameters): DriverValue[] {
  const [first] = given;
  const named = typeof first === 'object' && first !== null && !(first instanceof Uint8Array) ? first : null;
  let positions = 0;
  const values = parameters.map((key) => {
    if (typeof key === 'string')
      return writeValue(named !== null && Object.hasOwn(named, key) ? named[key] : undefined, key);
    positions = Math.max(positions, key + 1);
    return writeValue(given[key], key + 1);
  });
  if (named === null && given.length > positions)
    throw new CommandRefused(
      `the statement has ${positions} parameters, but ${given.length} values were given`,
    );
  return values;
}

function writeValue(value: unknown, parameter: string | number): DriverValue {
  // The drivers disagree on whether a whole number is an INTEGER or a REAL, but not on a bigint.
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof value === 'boolean') return BigInt(value);
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (typeof value === 'string' || value === null) return value;
  if (value instanceof Uint8Array) return value.length === 0 ? EMPTY_BLOB : value;
  throw new CommandRefused(
    `parameter ${parameter} must be null, a boolean, a number, a 64-bit bigint, a string or bytes; found ${formatValue(value)}`,
  );
}

/** `node:sqlite` binds an empty array that has no memory as NULL. */
export const EMPTY_BLOB: Uint8Array = Buffer.from(new ArrayBuffer(1), 0, 0);

function rowOf(row: DriverRow): SqlRow {
  const plain = { ...row };
  for (const name in plain) plain[name] = readValue(plain[name] ?? null);
  return plain;
}

function readValue(value: DriverValue): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  return value instanceof Uint8Array ? bufferOf(value) : value;
}
