import { types } from 'node:util';
import { CommandRefused } from '../../common/errors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { objectOf } from '../../platform/index-keys.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { RowShape, RunResult, SqlColumn, SqlParameters, SqlValue } from '../base/connection.ts';
import { classifyError, type DriverConnection, type DriverValue, extendedCodeOf } from '../base/driver.ts';
import { type ArrayStatement, convertCells, namedStatement, plainStatement } from './array-statement.ts';
import type { CascadingDrops } from './cascading-drops.ts';
import { sortsByRank } from './ranked-search.ts';
import { type ParsedStatement, statementsOf } from './sql-text.ts';
import {
  introspectionOf,
  kindOf,
  outerWordsOf,
  type StatementKind,
  whyNotInQuery,
} from './statement-rules.ts';

/** The differences between the runners of queries, and of commands under the first and the second rules. */
export interface RunnerRole {
  /**
   * Returns the statement to run, or a function that carries it out.
   *
   * @throws CommandRefused
   */
  admit(statement: ParsedStatement): ParsedStatement | (() => void);
  /** Whether `prepare` must refuse this statement as more than one. */
  countsAsSeveral?(statement: ParsedStatement): boolean;
  /** Called before the statements of `exec`. */
  beforeScript?(sql: string): void;
  /** Runs a statement that the driver has compiled. */
  around?<T>(statement: ParsedStatement, kind: StatementKind | null, run: () => T): T;
  /** Called with an error that other replicas need not get, before it is thrown. */
  failed(error: unknown): void;
  /** False under the first rules, whose entries must replay without the names of `namedStatement` and without result codes. */
  readonly isExact: boolean;
}

interface Compiled {
  readonly parsed: ParsedStatement;
  readonly statement: ArrayStatement | (() => void);
  readonly kind: StatementKind | null;
  readonly returnsRows: boolean;
}

/** The statement at which `exec` was refused. The refusal itself cannot say so, because it is a replicated result. */
export const refusedStatements = new WeakMap<
  object,
  { readonly position: number; readonly statement: ParsedStatement }
>();

const CACHED_STATEMENTS_MAX = 200;
/** The total length of the cached statements. The memory of a compiled statement grows with its text. */
const CACHED_LENGTH_MAX = 2_000_000;
const SHORT_LENGTH_MAX = 10_000;
/**
 * A longer statement retains megabytes of tokens, bytecode and bound values, so only the latest are kept. Two suffice
 * for the full and the last part of a divided bulk insert.
 */
const LONG_STATEMENTS_MAX = 2;

/**
 * Returns a runner that applies the rules of queries.
 *
 * @param spoiled - Called when a refusal has left the connection's transaction unable to write.
 */
export function queryRunner(
  connection: DriverConnection,
  failed: (error: unknown) => void,
  spoiled?: () => void,
): SqlRunner {
  const admit = (statement: ParsedStatement): ParsedStatement =>
    introspectionOf(statement) ?? unlessRefused(statement, whyNotInQuery(statement.tokens));
  const around: RunnerRole['around'] = (statement, kind, run) => {
    try {
      return run();
    } catch (error) {
      // Real damage is not hidden by this for long: a command, a digest or any other query that meets it reports it.
      if (kind !== 'read' || classifyError(error) !== 'damage' || !sortsByRank(connection, statement))
        throw error;
      spoiled?.();
      throw new CommandRefused(messageOf(error), { code: 'SQLITE_CORRUPT_VTAB', rawCode: 267 });
    }
  };
  return new SqlRunner(connection, { admit, around, failed, isExact: true });
}

export function unlessRefused<T>(value: T, why: string | null): T {
  if (why !== null) throw new CommandRefused(why);
  return value;
}

/**
 * Runs the user's SQL on one connection, with the same values and errors on every driver. An error that every
 * replica gets becomes `CommandRefused`.
 */
export class SqlRunner {
  readonly #connection: DriverConnection;
  readonly #role: RunnerRole;
  readonly #drops: CascadingDrops | undefined;
  readonly #cache = new Map<string, Compiled>();
  #cachedLength = 0;
  /** The cached statements above `SHORT_LENGTH_MAX`, oldest first. */
  #long: string[] = [];
  #counts: ArrayStatement | null = null;

  constructor(connection: DriverConnection, role: RunnerRole, drops?: CascadingDrops) {
    this.#connection = connection;
    this.#role = role;
    this.#drops = drops;
  }

  /** Forgets the prepared statements, which a driver may not describe correctly after a change of the schema. */
  clearCache(): void {
    this.#cache.clear();
    this.#cachedLength = 0;
    this.#long = [];
  }

  /** Compiles the statement, and returns whether it has rows. */
  check(sql: string): boolean {
    return this.guarded(() => this.#compiled(sql).returnsRows);
  }

  columns(sql: string): SqlColumn[] {
    const { statement } = this.guarded(() => this.#compiled(sql));
    return typeof statement === 'function' ? [] : statement.columns.map((column) => ({ ...column }));
  }

  exec(sql: string): void {
    const statements = parse(sql);
    this.guarded(() => this.#role.beforeScript?.(sql));
    let position = 0;
    for (const statement of statements) {
      try {
        this.guarded(() => this.#run(this.#compile(statement), []));
      } catch (error) {
        if (error instanceof CommandRefused) refusedStatements.set(error, { position, statement });
        throw error;
      }
      position += 1;
    }
  }

  run(sql: string, parameters: SqlParameters): RunResult {
    return this.guarded(() => this.#run(this.#compiled(sql), parameters));
  }

  /** Returns the statement's rows. With `isFirstEnough`, it may leave out those after the first. */
  rows(sql: string, parameters: SqlParameters, isFirstEnough: boolean, shape: RowShape): unknown[] {
    return this.guarded(() => {
      const compiled = this.#compiled(sql);
      const { statement, kind, returnsRows } = compiled;
      if (!returnsRows || typeof statement === 'function') {
        this.#run(compiled, parameters);
        return [];
      }
      const values = bind(compiled.parsed, parameters);
      // A write always runs to its end, because SQLite reports a violated foreign key only there.
      const rows = this.#around(compiled, () => statement.rows(values, isFirstEnough && kind !== 'write'));
      const read = (value: DriverValue = null): SqlValue =>
        shape.hasBigInts && typeof value === 'bigint' ? value : readValue(value);
      if (shape.isRaw) return convertCells(rows, read);
      const { columns } = statement;
      return rows.map((row) => objectOf(columns.map(({ name }, at) => [name, read(row[at])])));
    });
  }

  /** Runs `body`, and turns an error that every replica gets into `CommandRefused`. */
  guarded<T>(body: () => T): T {
    try {
      return body();
    } catch (error) {
      if (error instanceof CommandRefused) throw error;
      if (classifyError(error) === 'statement')
        throw new CommandRefused(messageOf(error), this.#role.isExact ? extendedCodeOf(error) : undefined);
      this.#role.failed(error);
      throw error;
    }
  }

  #run(compiled: Compiled, parameters: SqlParameters): RunResult {
    const { statement, kind, returnsRows } = compiled;
    const values = bind(compiled.parsed, parameters);
    let counts: ReturnType<ArrayStatement['run']> | undefined;
    if (typeof statement === 'function') statement();
    else if (returnsRows) this.#around(compiled, () => statement.rows(values, false));
    else counts = this.#around(compiled, () => statement.run(values));
    if (kind !== 'write' || counts === undefined) {
      this.#counts ??= plainStatement(this.#connection, COUNTS, true);
      const [changes = 0n, lastInsertRowid = 0n] = this.#counts.rows([], true)[0] as bigint[];
      counts = { changes, lastInsertRowid };
    }
    return {
      changes: kind === 'write' ? Number(counts.changes) : 0,
      lastInsertRowid: readValue(counts.lastInsertRowid) as number | bigint,
    };
  }

  #around<T>({ parsed, kind }: Compiled, run: () => T): T {
    const watched = this.#drops?.watching(parsed, run) ?? run;
    return this.#role.around === undefined ? watched() : this.#role.around(parsed, kind, watched);
  }

  #compiled(sql: string): Compiled {
    const cached = this.#cache.get(sql);
    if (cached !== undefined) return cached;
    const [parsed, another] = parse(sql);
    if (parsed === undefined || another !== undefined || this.#role.countsAsSeveral?.(parsed))
      throw new CommandRefused('prepare() takes exactly one SQL statement: use exec() for several');
    const compiled = this.#compile(parsed);
    if (sql.length <= CACHED_LENGTH_MAX) this.#keep(sql, compiled);
    return compiled;
  }

  #keep(sql: string, compiled: Compiled): void {
    const isLong = sql.length > SHORT_LENGTH_MAX;
    if (isLong && this.#long.length >= LONG_STATEMENTS_MAX) {
      const oldest = this.#long.shift() as string;
      this.#cache.delete(oldest);
      this.#cachedLength -= oldest.length;
    }
    if (this.#cache.size >= CACHED_STATEMENTS_MAX || this.#cachedLength + sql.length > CACHED_LENGTH_MAX)
      this.clearCache();
    this.#cache.set(sql, compiled);
    this.#cachedLength += sql.length;
    if (isLong) this.#long.push(sql);
  }

  #compile(written: ParsedStatement): Compiled {
    const parsed = this.#role.admit(written);
    if (typeof parsed === 'function')
      return { parsed: written, statement: parsed, kind: null, returnsRows: false };
    const kind = kindOf(parsed.tokens);
    const returnsRows =
      kind === 'write' ? outerWordsOf(parsed.tokens).includes('returning') : kind !== 'schema';
    const statement =
      (kind === 'read' || kind === 'write') && this.#role.isExact
        ? namedStatement(this.#connection, parsed, returnsRows)
        : plainStatement(this.#connection, parsed.sql, returnsRows);
    return { parsed, statement, kind, returnsRows };
  }
}

const COUNTS = 'SELECT changes() AS changes, last_insert_rowid() AS lastInsertRowid';

function parse(sql: unknown): Iterable<ParsedStatement> {
  if (typeof sql !== 'string') throw new CommandRefused(`SQL must be a string; found ${formatValue(sql)}`);
  if (sql.includes('\0')) throw new CommandRefused('SQL may not contain a zero character');
  return statementsOf(sql);
}

function bind({ parameters }: ParsedStatement, given: SqlParameters): DriverValue[] {
  const [first] = given;
  const named = typeof first === 'object' && first !== null && !types.isUint8Array(first) ? first : null;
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
  if (typeof value === 'string' || value === null || types.isUint8Array(value)) return value;
  throw new CommandRefused(
    `parameter ${parameter} must be null, a boolean, a number, a 64-bit bigint, a string or bytes; found ${formatValue(value)}`,
  );
}

function readValue(value: DriverValue): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  return types.isUint8Array(value) ? bufferOf(value) : value;
}
