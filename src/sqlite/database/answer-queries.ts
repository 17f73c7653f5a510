import type { Parent, WorkLimits } from '../../platform/processes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { connectionOf } from '../connection.ts';
import type { Connect } from '../driver.ts';
import { classifyError, type DriverConnection } from '../driver.ts';
import { queryRunner } from '../rules/sql-runner.ts';
import type { Answer, WireStatement } from './protocol.ts';
import { refusalOfSize } from './refusals.ts';
import { failureOf, runStatements } from './run-statements.ts';

/** The first message to a query process. It answers with an empty one. */
export type QueryStart = readonly [driver: string, path: string, limits: WorkLimits];

/** The program of a query process. Each later message is a list of statements. */
export function serveQueries(parent: Parent, load: (driver: string) => Connect): void {
  let serve = ([driver, path, limits]: QueryStart): void => {
    const answer = answerQueries(load(driver)(path));
    serve = (statements: unknown) =>
      void parent.send([parent.limited(limits, () => answer(statements as WireStatement[]))]);
    void parent.send([]);
  };
  parent.listen((message) => serve(message));
}

/** Takes over a connection, and returns a function that answers each list of statements from one read transaction. */
function answerQueries(connection: DriverConnection): (statements: readonly WireStatement[]) => Answer {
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
      return refusalOfSize(results) ?? results;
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
