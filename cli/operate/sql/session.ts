import { types } from 'node:util';
import { messageWithoutPlace } from '../../../src/sqlite/database/client/failed-statement.ts';
import { roleOf, SqlError } from '../../../src/sqlite/database/protocol/statements.ts';
import type { ResultSet, SqlClient, Value } from '../../../src/sqlite/index.ts';
import { lineAt } from '../../../src/sqlite/rules/sql-text.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { Output } from '../cluster/output.ts';
import { batchesOf, queryOf, type Step, stepsOf } from './script.ts';

/** Runs the input of `kontiki sql`, and prints the results. */
export class SqlSession {
  /** A client has no connection, so the prompt's `PRAGMA foreign_keys = OFF` is repeated before each write. */
  areKeysOff = false;
  readonly #db: SqlClient;
  readonly #output: Output;

  constructor(db: SqlClient, output: Output) {
    this.#db = db;
    this.#output = output;
  }

  /** Runs the statements atomically. */
  async run(statements: readonly string[]): Promise<void> {
    const turnsKeysOff = this.areKeysOff && statements.some((text) => roleOf(text) !== 'query');
    const all = turnsKeysOff ? ['PRAGMA foreign_keys = OFF', ...statements] : statements;
    const answers = all.length === 1 ? [await this.#db.execute(all[0] as string)] : await this.#db.batch(all);
    const results = answers.slice(Number(turnsKeysOff));
    this.#output.result(
      results.map((result) => result.toJSON()),
      results.flatMap(formatResult),
    );
  }

  async runScript(script: string, name: string): Promise<void> {
    await this.#db.executeMultiple(script);
    this.#output.result([], [`Ran ${name}.`]);
  }

  /** Runs a script atomically, and prints the result of each statement and dot command. */
  async runSteps(script: string): Promise<void> {
    const steps = stepsOf(script);
    const answers: ResultSet[][] = [];
    for (const batch of batchesOf(script, steps)) answers.push(await this.#runBatch(script, batch));
    const all = answers.flat();
    const results = steps.flatMap(({ shown }, at) =>
      shown === 'nothing' ? [] : { shown, result: all[at] as ResultSet },
    );
    this.#output.result(
      results.map(({ result }) => result.toJSON()),
      results.flatMap(({ shown, result }) => (shown === 'text' ? formatText : formatResult)(result)),
    );
  }

  #runBatch(script: string, steps: readonly Step[]): Promise<ResultSet[]> {
    return this.#db.batch(steps.map(({ sql }) => sql)).catch((error: unknown) => {
      const step = error instanceof SqlError ? steps[error.statementIndex ?? -1] : undefined;
      if (step === undefined) throw error;
      // The batch has numbered its own statements, which differ from those of the script.
      const failed = error as SqlError;
      const located = `line ${lineAt(script, step.start)}: ${messageWithoutPlace(failed)}`;
      throw new CommandFailed(failed.extendedCode, located, { reason: 'sql-failed', cause: error });
    });
  }

  /** Answers `.tables` or `.schema`. */
  async describe(command: string): Promise<void> {
    const result = await this.#db.execute(queryOf(command));
    this.#output.result(
      result.rows.map((row) => row[0]),
      formatText(result),
    );
  }
}

function formatText({ rows }: ResultSet): string[] {
  return rows.flatMap((row) => String(row[0]).replaceAll('\t', '  ').split(/\r?\n/));
}

function formatResult({ columns, rows, rowsAffected }: ResultSet): string[] {
  if (columns.length === 0) return [`${formatCounted(rowsAffected, 'row')} changed.`];
  return table([columns, ...rows.map((row) => Array.from(row, formatValue))]);
}

function formatValue(value: Value): string {
  if (types.isArrayBuffer(value)) return `x'${Buffer.from(value).toString('hex')}'`;
  return typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value ?? 'NULL');
}
