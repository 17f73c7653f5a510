import { CommandRefused } from '../../../common/errors.ts';
import type { SqlConnection, SqlParameters, SqlValue } from '../../base/connection.ts';
import { convertCells } from '../../rules/array-statement.ts';
import { refusedStatements } from '../../rules/sql-runner.ts';
import { type Failure, fromWire, toWire, type WireResult, type WireStatement } from './protocol.ts';

/** The most values of one statement, as in SQLite. They are passed as arguments, and more could overflow the stack. */
const VALUES_MAX = 32_766;

export const NO_RESULT: WireResult = [[], [], [], 0, null];

/** Runs statements in order. The details of a refusal are a `Failure`. */
export function runStatements(
  db: SqlConnection,
  statements: readonly WireStatement[],
  locatesInScripts = false,
  firstIndex = 0,
): WireResult[] {
  return statements.map((statement, position) => {
    try {
      return runStatement(db, statement);
    } catch (error) {
      const failure = { ...failureOf(error), statementIndex: firstIndex + position };
      const refused = locatesInScripts ? refusedStatements.get(error as Error) : undefined;
      const inScript = refused && { inScript: [refused.position, refused.statement.start] };
      throw new CommandRefused(failure.message, { ...failure, ...inScript });
    }
  });
}

export function runStatement(db: SqlConnection, [sql, values]: WireStatement): WireResult {
  if (values === null) {
    db.exec(sql);
    return NO_RESULT;
  }
  if (Array.isArray(values) && values.length > VALUES_MAX)
    throw new CommandRefused(`a statement can have at most ${VALUES_MAX} values`);
  const statement = db.prepare(sql).safeIntegers(true);
  const parameters = (
    Array.isArray(values)
      ? values.map(fromWire)
      : [Object.fromEntries(Object.entries(values).map(([name, value]) => [name, fromWire(value)]))]
  ) as SqlParameters;
  if (!statement.reader) {
    const { changes, lastInsertRowid } = statement.run(...parameters);
    return [[], [], [], changes, BigInt(lastInsertRowid)];
  }
  const columns = statement.columns();
  const rows = statement.raw().all<SqlValue[]>(...parameters);
  const [changes, rowid] =
    /^\s*(select|values|pragma|explain)\b/i.test(sql) || !/\breturning\b/i.test(sql)
      ? [0, null]
      : (db.prepare(COUNTS).safeIntegers(true).raw().get<[bigint, bigint]>() as [bigint, bigint]);
  return [
    columns.map(({ name }) => toWire(name)),
    columns.map(({ type }) => type ?? ''),
    convertCells(rows, toWire),
    Number(changes),
    rowid,
  ];
}

const COUNTS = 'SELECT changes(), last_insert_rowid()';

/** Describes a refusal, and throws any other error again. */
export function failureOf(error: unknown): Failure {
  if (!(error instanceof CommandRefused)) throw error;
  return { code: 'SQLITE_ERROR', rawCode: 1, ...(error.details as object), message: error.message };
}
