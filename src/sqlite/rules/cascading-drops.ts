import { CommandRefused } from '../../common/errors.ts';
import { type DriverConnection, prepare, quoteName } from '../base/driver.ts';
import { isWord, type ParsedStatement } from './sql-text.ts';

/** The columns whose rows a foreign key deletes or changes when their parent is dropped. It has none while the keys are off. */
const CHILD_KEYS = `SELECT own.name AS child, key."from" AS name, key."table" AS parent,
    (SELECT dflt_value FROM pragma_table_xinfo(own.name, 'main') AS col WHERE col.name = key."from" AND key.on_delete = 'SET DEFAULT') AS fallback
  FROM main.sqlite_schema AS own, pragma_foreign_key_list(own.name, 'main') AS key, pragma_foreign_keys AS setting
  WHERE setting.foreign_keys AND own.type = 'table' AND key.on_delete NOT IN ('NO ACTION', 'RESTRICT')
    AND lower(own.name) <> lower(parent)`;

interface Counts {
  readonly rows: number;
  /** The number of rows that have a parent. It is null if the column is gone. */
  readonly children: number | null;
}

/** A column of a foreign key, and its counts before a `DROP TABLE`. */
interface ChildKey extends Counts {
  readonly table: string;
  column: string;
  /** The SQL of the value that a row gets when it loses its parent. */
  readonly fallback: string;
  /** Whether a later statement has named the table. */
  wasUsed: boolean;
}

/**
 * Finds the rows that `DROP TABLE` takes from other tables. With foreign keys on, SQLite deletes a table's rows before it drops
 * the table, so a tool that rebuilds a table deletes the rows that refer to it. Entries must replay as they first did, so only
 * the leader's trial can refuse this.
 */
export class CascadingDrops {
  readonly #connection: DriverConnection;
  /** This list is null outside a trial. */
  #losses: ChildKey[] | null = null;

  constructor(connection: DriverConnection) {
    this.#connection = connection;
  }

  /** @throws CommandRefused if the trial has taken such rows, and has neither put them back nor dropped their table too. */
  refuseIn<T>(trial: () => T): T {
    this.#losses = [];
    try {
      const result = trial();
      const loss = this.#losses.find((key) => this.#hasLostRows(key));
      if (loss === undefined) return result;
      throw new CommandRefused(
        `DROP TABLE would delete or change rows of ${loss.table} through its FOREIGN KEY ${loss.column}. If that is intended, do it before the DROP. ` +
          'To rebuild a table, use an SQL file in `migrations`, which runs with foreign keys off',
      );
    } finally {
      this.#losses = null;
    }
  }

  /** Returns the function that runs a statement of a command. Outside a trial, that is `run` itself. */
  watching<T>({ tokens }: ParsedStatement, run: () => T): () => T {
    if (this.#losses === null) return run;
    const isDrop = isWord(tokens[0], 'drop') && isWord(tokens[1], 'table');
    if (isDrop) return () => this.#drop(looseName(tokens.at(-1)?.text), run);
    const used = this.#losses.filter(({ table }) =>
      tokens.some(({ text }) => looseName(text) === looseName(table)),
    );
    for (const loss of used) loss.wasUsed = true;
    return used.length > 0 && isWord(tokens[0], 'alter') ? () => this.#alter(used, run) : run;
  }

  /** Follows a renamed column, which would otherwise count as dropped. */
  #alter<T>(losses: readonly ChildKey[], run: () => T): T {
    const before = losses.map((loss) => [loss, this.#columnsOf(loss.table)] as const);
    const result = run();
    for (const [loss, earlier] of before) {
      const columns = this.#columnsOf(loss.table);
      if (columns.length === earlier.length)
        loss.column = columns[earlier.indexOf(loss.column)] ?? loss.column;
    }
    return result;
  }

  #drop<T>(dropped: string, run: () => T): T {
    const keys = prepare(this.#connection, CHILD_KEYS).all();
    // A cascade can continue through the children, so every key is counted.
    const counted = keys.some(({ parent }) => looseName(parent) === dropped) ? keys : [];
    const before = counted.flatMap(({ child, name, fallback }) => {
      const key = { table: String(child), column: String(name), fallback: String(fallback ?? 'NULL') };
      return looseName(key.table) === dropped ? [] : { ...key, ...this.#count(key), wasUsed: false };
    });
    const result = run();
    // A child that was used after its loss may have been copied, as in a rebuild. Any other was meant to go.
    const kept = this.#losses?.filter(({ table, wasUsed }) => wasUsed || looseName(table) !== dropped);
    this.#losses = [...(kept ?? []), ...before.filter((key) => this.#hasLostRows(key))];
    return result;
  }

  /** The values of a dropped column are meant to go, but the rows that a cascade has deleted are not. */
  #hasLostRows(before: ChildKey): boolean {
    const { rows, children } = this.#count(before);
    return children === null ? rows < before.rows : children < (before.children ?? 0);
  }

  /** A table that is gone has no rows. */
  #count({ table, column, fallback }: Pick<ChildKey, 'table' | 'column' | 'fallback'>): Counts {
    const columns = this.#columnsOf(table);
    if (columns.length === 0) return { rows: 0, children: 0 };
    const name = columns.find((one) => looseName(one) === looseName(column));
    const children = name === undefined ? 'NULL' : `count(nullif(${quoteName(name)}, (${fallback}\n)))`;
    const sql = `SELECT count(*) AS total, ${children} AS children FROM main.${quoteName(table)}`;
    const counts = prepare(this.#connection, sql).get();
    return { rows: Number(counts?.total), children: name === undefined ? null : Number(counts?.children) };
  }

  #columnsOf(table: string): string[] {
    const columns = prepare(this.#connection, "SELECT name FROM pragma_table_xinfo(?, 'main')").all(table);
    return columns.map(({ name }) => String(name));
  }
}

/** A token is in lower case, and keeps the doubled quotes inside a name. */
function looseName(name: unknown): string {
  return String(name).toLowerCase().replace(/["'`]/g, '');
}
