import type { SqlColumn } from '../base/connection.ts';
import {
  type DriverConnection,
  type DriverStatement,
  type DriverValue,
  prepare,
  quoteName,
} from '../base/driver.ts';
import { isWord, type ParsedStatement, type Placeholder, statementsOf, visitTokens } from './sql-text.ts';
import type { StatementKind } from './statement-rules.ts';

/** A statement whose rows are arrays, in the order of `columns`. */
export interface ArrayStatement {
  run(values: DriverValue[]): ReturnType<DriverStatement['run']>;
  rows(values: DriverValue[], isFirstEnough: boolean): DriverValue[][];
  /** Runs the statement to its end without fetching rows. Unlike `rows`, it fails with a result code on every driver. */
  exhaust(values: DriverValue[]): void;
  /** With a driver that cannot describe a statement, these are the columns of the latest row. */
  columns(): readonly SqlColumn[];
}

/** Prepares a statement that leaves the faults of the driver as they are. */
export function plainStatement(
  connection: DriverConnection,
  sql: string,
  returnsRows: boolean,
  kind: StatementKind | null = null,
): ArrayStatement {
  const statement = prepare(connection, sql);
  const setArrays = returnsRows ? (statement.setReturnArrays ?? statement.raw) : undefined;
  setArrays?.call(statement, true);
  let columns: SqlColumn[] = ((returnsRows && statement.columns?.()) || []).map(({ name, type = null }) => ({
    name,
    type,
  }));
  return {
    run: (values) => statement.run(...values),
    exhaust(values) {
      // `run` stops at the first row. A write has done all its work by then, and so has a materialized query.
      const whole = `WITH kontiki_all AS MATERIALIZED (${sql}\n/**/) SELECT 1 FROM kontiki_all`;
      (kind === 'read' ? prepare(connection, whole) : statement).run(...values);
    },
    columns: () => columns,
    rows(values, isFirstEnough) {
      const rows = isFirstEnough
        ? [statement.get(...values)].filter((row) => row !== undefined)
        : statement.all(...values);
      if (setArrays !== undefined) return rows as unknown as DriverValue[][];
      columns = Object.keys(rows[0] ?? {}).map((name) => ({ name, type: null }));
      return rows.map((row) => Object.values(row));
    },
  };
}

/**
 * Prepares statements so that their effects and rows are those that SQLite computes for the user's text:
 *
 * - SQLite names a column without an alias after its text, which includes comments. Each `?` that replaces another
 *   form of parameter therefore gets a comment, from which the name is restored.
 * - Many versions of `node:sqlite` end the text of a column at its first zero character. There, an outer statement
 *   encodes the text. That needs the names of the columns, which Node reports from version 22.16.
 * - `@photostructure/sqlite` also ends a parameter there, so such a string is bound as a blob and converted in SQL.
 */
export class ExactQueries {
  readonly #connection: DriverConnection;
  readonly #cutsColumns: boolean;
  readonly #cutsParameters: boolean;

  constructor(connection: DriverConnection) {
    this.#connection = connection;
    const probe = prepare(connection, 'SELECT char(0) AS returned, hex(?) AS bound').get('\0');
    this.#cutsColumns = probe?.returned !== '\0';
    this.#cutsParameters = probe?.bound !== '00';
  }

  prepare(
    { text, tokens, sql: unlabelledSql }: ParsedStatement,
    kind: StatementKind,
    returnsRows: boolean,
  ): ArrayStatement {
    const sql = unlabelledSql === text ? text : rewrite(text, labelled);
    const plain = plainStatement(this.#connection, sql, returnsRows, kind);
    const names = plain.columns().map(({ name }) => name);
    const encodes = this.#cutsColumns && names.length > 0;
    const compile = (inner: string): ArrayStatement => {
      const outer = !encodes
        ? inner
        : kind === 'read'
          ? encodingText(inner, names)
          : encodingReturning(inner, names);
      return plainStatement(this.#connection, outer, returnsRows, kind);
    };
    const usual = encodes ? compile(sql) : plain;
    const bound = (values: DriverValue[]): [ArrayStatement, DriverValue[]] => {
      if (!this.#cutsParameters || !values.some(hasZero)) return [usual, values];
      // The concatenation removes the affinity that a cast has and a parameter lacks.
      const cast: Placeholder = (written, at) =>
        hasZero(values[at]) ? `(CAST(? AS TEXT) || '')` : labelled(written, at);
      return [
        compile(rewrite(text, cast)),
        values.map((value) => (hasZero(value) ? Buffer.from(value) : value)),
      ];
    };
    const isUnion = kind === 'read' && tokens.some((token) => isWord(token, 'union'));
    const withoutLabels = (): SqlColumn[] =>
      plain.columns().map(({ name, type }) => ({ name: unlabelled(name), type }));
    return {
      columns: sql.includes(LABEL) ? withoutLabels : plain.columns,
      run(given) {
        const [statement, values] = bound(given);
        return statement.run(values);
      },
      exhaust(given) {
        const [statement, values] = bound(given);
        statement.exhaust(values);
      },
      rows(given, isFirstEnough) {
        const [statement, values] = bound(given);
        const rows = statement.rows(values, isFirstEnough);
        if (!encodes) return rows;
        // Inside another statement, a union's column that is REAL in one part converts the integers of the others.
        // If that may have rounded one, the query is run again as it was written.
        if (isUnion && rows.some((row) => row.some(isLarge))) return plain.rows(given, isFirstEnough);
        return convertCells(rows, decodeText);
      },
    };
  }
}

/** Converts the values in place, because a copy of a million rows takes a hundred megabytes. */
export function convertCells<From, To>(rows: From[][], convert: (value: From) => To): To[][] {
  for (const row of rows as unknown[][])
    for (let at = 0; at < row.length; at += 1) row[at] = convert(row[at] as From);
  return rows as unknown as To[][];
}

const isLarge = (value: DriverValue): boolean => typeof value === 'number' && Math.abs(value) >= 2 ** 53;

function rewrite(text: string, placeholder: Placeholder): string {
  const [statement] = statementsOf(text, placeholder);
  return (statement as ParsedStatement).sql;
}

const LABEL = '?/*kontiki ';
const labelled: Placeholder = (written) => (written === '?' ? written : `${LABEL}${written}*/`);

function unlabelled(name: string): string {
  return name.includes(LABEL) ? name.replaceAll(/\?\/\*kontiki ([^*]+)\*\//g, '$1') : name;
}

function hasZero(value: DriverValue | undefined): value is string {
  return typeof value === 'string' && value.includes('\0');
}

/**
 * Returns a statement with the rows of `sql`, in which text is `t` and the text, or `x` and its bytes in hex. OFFSET
 * keeps SQLite from merging the statements, which would evaluate each expression several times. The line break and the
 * empty comment end any comment that `sql` leaves open.
 */
function encodingText(sql: string, names: readonly string[]): string {
  const columns = names.map((_, at) => `c${at}`);
  return `WITH kontiki_rows (${columns.join()}) AS (SELECT * FROM (${sql}\n/**/) LIMIT -1 OFFSET 0)
    SELECT ${columns.map(encoding).join()} FROM kontiki_rows`;
}

/** Like `encodingText`, for the `RETURNING` clause of a write, which cannot be a subquery. */
function encodingReturning(sql: string, names: readonly string[]): string {
  const starts: number[] = [];
  const stars = new Set<number>();
  let depth = 0;
  let previous = '';
  visitTokens(sql, (source, at) => {
    depth += source === '(' ? 1 : source === ')' ? -1 : 0;
    const word = depth === 0 ? source.toLowerCase() : '';
    if (word === '*' && /^(returning|,)$/.test(previous)) stars.add(starts.length - 1);
    if (word === 'returning' || (word === ',' && starts.length > 0)) starts.push(at + source.length);
    previous = word;
  });
  const starWidth = (names.length - starts.length) / stars.size + 1;
  const items: string[] = [];
  for (const [at, start] of starts.entries()) {
    if (stars.has(at)) items.push(...names.slice(items.length, items.length + starWidth).map(quoteName));
    else items.push(sql.slice(start, (starts[at + 1] ?? sql.length + 1) - 1));
  }
  const encoded = items.map(
    (item) =>
      `(WITH kontiki_value (kontiki_c) AS MATERIALIZED (SELECT ${item}\n/**/) SELECT ${encoding('kontiki_c')} FROM kontiki_value)`,
  );
  return `${sql.slice(0, starts[0])} ${encoded.join()}`;
}

function encoding(c: string): string {
  return `CASE WHEN typeof(${c}) <> 'text' THEN ${c} WHEN instr(${c}, char(0)) THEN 'x' || hex(${c}) ELSE 't' || ${c} END`;
}

function decodeText(value: DriverValue): DriverValue {
  if (typeof value !== 'string') return value;
  return value[0] === 'x' ? Buffer.from(value.slice(1), 'hex').toString() : value.slice(1);
}
