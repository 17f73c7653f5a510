import { type DriverConnection, type DriverStatement, defineFunction, prepare } from '../base/driver.ts';

/**
 * Finds out whether a deferred foreign key is violated, without the `COMMIT` at which SQLite would report it. No driver
 * exposes SQLite's counter of violations. But when a row is inserted into a parent table, SQLite looks for its children
 * only if that counter is not zero. The child key here is a generated column, so the search calls a function.
 * `probeDriver` verifies this on every build.
 */
export class DeferredKeys {
  readonly #statements: readonly DriverStatement[];
  #searches = 0;

  constructor(connection: DriverConnection) {
    defineFunction(connection, 'kontiki_searched', { deterministic: true, arity: 1 }, () => {
      this.#searches += 1;
      return null;
    });
    connection.exec(`
      CREATE TEMP TABLE kontiki_parent (id INTEGER PRIMARY KEY);
      CREATE TEMP TABLE kontiki_child (id, parent AS (kontiki_searched(id)) REFERENCES kontiki_parent DEFERRABLE INITIALLY DEFERRED);
      INSERT INTO temp.kontiki_child VALUES (1)`);
    this.#statements = ['INSERT INTO temp.kontiki_parent VALUES (0)', 'DELETE FROM temp.kontiki_parent'].map(
      (sql) => prepare(connection, sql),
    );
  }

  areViolated(): boolean {
    const [insert, remove] = this.#statements;
    this.#searches = 0;
    insert?.run();
    const areViolated = this.#searches > 0;
    remove?.run();
    return areViolated;
  }
}
