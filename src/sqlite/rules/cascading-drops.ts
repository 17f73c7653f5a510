import { CommandRefused } from '../../../common/errors.ts';
import { type DriverConnection, prepare, quoteName } from '../../base/driver.ts';
import { isWord, type ParsedStatement } from '../../rules/sql-text.ts';

/** The columns whose rows a foreign key deletes or changes when their parent is dropped. */
const CHILD_KEYS = `SELECT own.name AS child, key."from" AS name, lower(key."table") AS parent
  FROM main.sqlite_schema AS own, pragma_foreign_key_list(own.name) AS key
  WHERE own.type = 'table' AND key.on_delete NOT IN ('NO ACTION', 'RESTRICT') AND lower(own.name) <> parent`;

/**
 * Finds the rows that `DROP TABLE` takes from other tables under the first rules, where foreign keys stay on. Entries
 * must replay as they first did, so only the trial of a migration can refuse this.
 */
export class CascadingDrops {
  readonly #connection: DriverConnection;
  readonly #losses: { readonly table: string; readonly column: string; readonly rows: number }[] = [];

  constructor(connection: DriverConnection) {
    this.#connection = connection;
  }

  /** Runs a statement that changes the schema. */
  around<T>({ tokens }: ParsedStatement, run: () => T): T {
    if (!isWord(tokens[0], 'drop') || !isWord(tokens[1], 'table')) return run();
    const keys = prepare(this.#connection, CHILD_KEYS).all();
    if (!keys.some(({ parent }) => tokens.some(({ text }) => text === parent))) return run();
    const before = keys.map(({ child, name }) => {
      const [table, column] = [String(child), String(name)];
      return { table, column, rows: this.#count(table, column) };
    });
    const result = run();
    this.#losses.push(...before.filter(({ table, column, rows }) => this.#count(table, column) < rows));
    return result;
  }

  /** @throws CommandRefused unless the migration has put those rows back, or has dropped their table too. */
  check(): void {
    const loss = this.#losses.find(({ table, column, rows }) => this.#count(table, column) < rows);
    if (loss !== undefined)
      throw new CommandRefused(
        `DROP TABLE would delete or change rows of ${loss.table} through its FOREIGN KEY ${loss.column}. If that is intended, do it before the DROP`,
      );
  }

  /** Counts the rows that have a parent. A column that no longer exists has lost nothing. */
  #count(table: string, column: string): number {
    const exists = prepare(
      this.#connection,
      'SELECT 1 FROM pragma_table_xinfo(?) WHERE name = ? COLLATE NOCASE',
    );
    if (exists.get(table, column) === undefined) return Number.POSITIVE_INFINITY;
    const count = `SELECT count(${quoteName(column)}) AS n FROM main.${quoteName(table)}`;
    return Number(prepare(this.#connection, count).get()?.n);
  }
}
