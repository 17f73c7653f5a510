import { messageOf } from '../../platform/thrown-value.ts';
import { connectionOf } from '../connection.ts';
import { classifyError, type DriverConnection } from '../driver.ts';
import { queryRunner } from '../rules/sql-runner.ts';
import type { Answer, WireResult, WireStatement } from './protocol.ts';
import { failureOf, runStatements } from './run-statements.ts';

/** The replica decodes and encodes an answer in one piece, on its own thread. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
const VALUE_BYTES = 16;

/** Takes over a connection, and returns a function that answers each list of statements from one read transaction. */
export function answerQueries(
  connection: DriverConnection,
): (statements: readonly WireStatement[]) => Answer {
  connection.exec('PRAGMA busy_timeout = 5000; PRAGMA query_only = ON');
  const runner = queryRunner(connection, () => {});
  const db = connectionOf(() => runner);
  const schemaVersion = connection.prepare('PRAGMA schema_version') as { get(): { schema_version: unknown } };
  let knownSchema: unknown;

  return (statements) => {
    try {
      connection.exec('BEGIN');
      const schema = schemaVersion.get().schema_version;
      if (schema !== knownSchema) {
        // Only a statement that reads a table makes SQLite load the new schema, from which the columns are named.
        connection.exec('SELECT 1 FROM sqlite_schema LIMIT 1');
        runner.clearCache();
      }
      knownSchema = schema;
      const results = runStatements(db, statements.map(pragmaAsSelect));
      if (sizeOf(results) <= ANSWER_BYTES_MAX) return results;
      const message = `the result is larger than ${ANSWER_BYTES_MAX} bytes: read it in pages`;
      return { message, code: 'SQLITE_TOOBIG', rawCode: 18 };
    } catch (error) {
      return describeFailure(error);
    } finally {
      // After some errors SQLite has rolled back already. The savepoint then opens a transaction to roll back.
      connection.exec('SAVEPOINT kontiki; ROLLBACK');
    }
  };
}

function describeFailure(error: unknown): Answer {
  if (classifyError(error) === 'damage')
    return { message: messageOf(error), code: 'SQLITE_CORRUPT', rawCode: 11 };
  try {
    return failureOf(error);
  } catch {
    return { message: messageOf(error), code: 'SQLITE_IOERR', rawCode: 10 };
  }
}

/** A query may not run most pragmas, but it may select from the table of one, which cannot change a setting. */
function pragmaAsSelect([sql, values]: WireStatement): WireStatement {
  return [sql.replace(/^pragma\s+(\w+)[\s;]*$/i, 'SELECT * FROM pragma_$1'), values];
}

function sizeOf(results: readonly WireResult[]): number {
  let bytes = 0;
  for (const [, , rows] of results)
    for (const row of rows) for (const value of row) bytes += VALUE_BYTES + ((value as string)?.length ?? 0);
  return bytes;
}
