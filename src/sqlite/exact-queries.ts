import {
  type DriverConnection,
  type DriverRow,
  type DriverStatement,
  type DriverValue,
  prepare,
  type RunnableStatement,
} from './driver.ts';
import { isWord, type ParsedStatement, type Placeholder, statementsOf } from './sql-text.ts';

/**
 * Prepares `SELECT` and `VALUES` statements so that their rows are those that SQLite computes for the user's text:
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

  prepare({ text, tokens }: ParsedStatement): RunnableStatement {
    const sql = rewrite(text, labelled);
    const plain = prepare(this.#connection, sql);
    const names = this.#cutsColumns ? plain.columns?.().map(({ name }) => unlabelled(name)) : undefined;
    const unwrapped = sql.includes(LABEL) ? converting(() => plain, withoutLabels) : plain;
    if (names === undefined) return unwrapped;
    const encoding = (inner: string): DriverStatement =>
      prepare(this.#connection, encodingText(inner, names));
    const usual = encoding(sql);
    const statementFor = (values: DriverValue[]): DriverStatement => {
      if (!this.#cutsParameters || !values.some(hasZero)) return usual;
      // The concatenation removes the affinity that a cast has and a parameter lacks.
      const statement = encoding(
        rewrite(text, (written, at) =>
          hasZero(values[at]) ? `(CAST(? AS TEXT) || '')` : labelled(written, at),
        ),
      );
      for (const [at, value] of values.entries()) if (hasZero(value)) values[at] = Buffer.from(value);
      return statement;
    };
    const wrapped = converting(statementFor, (row) =>
      Object.fromEntries(names.map((name, at) => [name, decodeText(row[`c${at}`] ?? null)])),
    );
    return tokens.some((token) => isWord(token, 'union')) ? unlessRounded(wrapped, unwrapped) : wrapped;
  }
}

/** Returns a statement whose rows pass through `convert`. `statementFor` may replace values before they are bound. */
function converting(
  statementFor: (values: DriverValue[]) => DriverStatement,
  convert: (row: DriverRow) => DriverRow,
): RunnableStatement {
  return {
    run: (...values) => statementFor(values).run(...values),
    all: (...values) =>
      statementFor(values)
        .all(...values)
        .map(convert),
    get(...values) {
      const row = statementFor(values).get(...values);
      return row && convert(row);
    },
  };
}

/**
 * Inside another statement, a union's column that is REAL in one part converts the integers of the others. If that may
 * have rounded one, the query is run again as it was written.
 */
function unlessRounded(wrapped: RunnableStatement, plain: RunnableStatement): RunnableStatement {
  const isLarge = (value: DriverValue): boolean => typeof value === 'number' && Math.abs(value) >= 2 ** 53;
  const mayBeRounded = (row: DriverRow = {}): boolean => Object.values(row).some(isLarge);
  return {
    run: wrapped.run,
    all(...values) {
      const rows = wrapped.all(...values);
      return rows.some((row) => mayBeRounded(row)) ? plain.all(...values) : rows;
    },
    get(...values) {
      const row = wrapped.get(...values);
      return mayBeRounded(row) ? plain.get(...values) : row;
    },
  };
}

function rewrite(text: string, placeholder: Placeholder): string {
  const [statement] = statementsOf(text, placeholder);
  return (statement as ParsedStatement).sql;
}

const LABEL = '?/*kontiki ';
const labelled: Placeholder = (written) => (written === '?' ? written : `${LABEL}${written}*/`);

function unlabelled(name: string): string {
  return name.includes(LABEL) ? name.replaceAll(/\?\/\*kontiki ([^*]+)\*\//g, '$1') : name;
}

function withoutLabels(row: DriverRow): DriverRow {
  if (!Object.keys(row).some((name) => name.includes(LABEL))) return row;
  return Object.fromEntries(Object.entries(row).map(([name, value]) => [unlabelled(name), value]));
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
  const encoded = columns.map(
    (c) =>
      `CASE WHEN typeof(${c}) <> 'text' THEN ${c} WHEN instr(${c}, char(0)) THEN 'x' || hex(${c}) ELSE 't' || ${c} END AS ${c}`,
  );
  return `WITH kontiki_rows (${columns.join()}) AS (SELECT * FROM (${sql}\n/**/) LIMIT -1 OFFSET 0)
    SELECT ${encoded.join()} FROM kontiki_rows`;
}

function decodeText(value: DriverValue): DriverValue {
  if (typeof value !== 'string') return value;
  return value[0] === 'x' ? Buffer.from(value.slice(1), 'hex').toString() : value.slice(1);
}
