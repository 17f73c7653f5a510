import type { SqlClient } from '../../../src/sqlite/index.ts';

/** Inserts numbers with a statement that needs no trial, in bursts of commands that a writer can run ahead. */
export class Tally {
  /** Whether each number was inserted. It is undefined while the outcome is unknown. */
  readonly #outcomes: (boolean | undefined)[] = [];

  async add(db: SqlClient, count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.#addOne(db)));
  }

  /** Returns a violation if a number is not stored as often as its outcome says. */
  async check(db: SqlClient): Promise<string | null> {
    const { rows } = await db.execute('SELECT number, count(*) FROM tally GROUP BY number');
    const counts = new Map(rows.map((row) => [Number(row[0]), Number(row[1])]));
    for (const [number, isInserted] of this.#outcomes.entries()) {
      const count = counts.get(number) ?? 0;
      if (isInserted === undefined ? count > 1 : count !== Number(isInserted))
        return `insert ${number}, which ${isInserted ? 'succeeded' : 'failed'}, took effect ${count} times`;
    }
    return null;
  }

  async #addOne(db: SqlClient): Promise<void> {
    const number = this.#outcomes.push(undefined) - 1;
    this.#outcomes[number] = await db.batch([['INSERT INTO tally VALUES (?, random())', [number]]]).then(
      () => true,
      (error) => (Object(error).outcomeKnown === false ? undefined : false),
    );
  }
}
