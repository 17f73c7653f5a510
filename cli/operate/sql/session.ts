import { roleOf } from '../../../src/sqlite/database/statements.ts';
import type { ResultSet, SqlClient, Value } from '../../../src/sqlite/index.ts';
import { statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { type Output, table } from '../cluster/output.ts';

export const isDotCommand = (text: string): boolean => text.trimStart().startsWith('.');
export const statementTexts = (sql: string): string[] => Array.from(statementsOf(sql), ({ text }) => text);

const OBJECTS = "FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND tbl_name LIKE ?";
const DOT_COMMANDS = new Map([
  ['.tables', `SELECT name ${OBJECTS} AND type IN ('table', 'view') ORDER BY name`],
  ['.schema', `SELECT sql || ';' ${OBJECTS} ORDER BY tbl_name, name <> tbl_name, name`],
]);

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

  /** Answers `.tables` or `.schema`. As in SQLite's shell, the argument is a pattern for LIKE. */
  async describe(command: string): Promise<void> {
    const [, name = '', , pattern] = /^(\.\w+)[ \t]*(['"]?)(.*?)\2;?$/.exec(command.trim()) ?? [];
    const sql = DOT_COMMANDS.get(name);
    if (sql === undefined) throw new InvalidInput('expected SQL, or only .tables or .schema [TABLE]');
    const texts = (await this.#db.execute(sql, [pattern || '%'])).rows.map((row) => String(row[0]));
    const lines =
      name === '.schema' ? texts.flatMap((text) => text.replaceAll('\t', '  ').split(/\r?\n/)) : texts;
    this.#output.result(texts, lines);
  }
}

function formatResult({ columns, rows, rowsAffected }: ResultSet): string[] {
  if (columns.length === 0) return [`${formatCounted(rowsAffected, 'row')} changed.`];
  return table([columns, ...rows.map((row) => Array.from(row, formatValue))]);
}

function formatValue(value: Value): string {
  if (value instanceof ArrayBuffer) return `x'${Buffer.from(value).toString('hex')}'`;
  return typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value ?? 'NULL');
}
