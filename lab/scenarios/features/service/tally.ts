import type { SqlClient } from '../../../../src/sqlite/index.ts';

const INSERT = 'INSERT INTO tally VALUES (?, random())';

/** Inserts numbers with a statement that needs no trial, in bursts of commands that a writer can run ahead. */
export class Tally {
  /** Whether each number was inserted. It is undefined while the outcome is unknown. */
  readonly #outcomes: (boolean | undefined)[] = [];
  readonly #first: number;

  /** @param first - The first number. The users of the table keep their numbers apart. */
  constructor(first = 0) {
    this.#first = first;
  }

  async add(db: SqlClient, count: number): Promise<void> {
    const addOne = (): Promise<void> => this.#record(true, (number) => db.batch([[INSERT, [number]]]));
    await Promise.all(Array.from({ length: count }, addOne));
  }

  addInTransaction(db: SqlClient, end: 'commit' | 'rollback'): Promise<void> {
    return this.#record(end === 'commit', async (number) => {
      const transaction = await db.transaction();
      try {
        await transaction.execute(INSERT, [number]);
        await transaction.execute('SELECT max(rowid) FROM tally');
        await transaction[end]();
      } finally {
        transaction.close();
      }
    });
  }

  /** Returns a violation if a number is not stored as often as its outcome says. */
  async check(db: SqlClient): Promise<string | null> {
    const { rows } = await db.execute('SELECT number, count(*) FROM tally GROUP BY number');
    const counts = new Map(rows.map((row) => [Number(row[0]) - this.#first, Number(row[1])]));
    for (const [number, isInserted] of this.#outcomes.entries()) {
      const count = counts.get(number) ?? 0;
      if (isInserted === undefined ? count > 1 : count !== Number(isInserted))
        return `insert ${this.#first + number}, which ${isInserted ? 'succeeded' : 'failed'}, took effect ${count} times`;
    }
    return null;
  }

  async #record(isKept: boolean, insert: (number: number) => Promise<unknown>): Promise<void> {
    const number = this.#outcomes.push(undefined) - 1;
    this.#outcomes[number] = await insert(this.#first + number).then(
      () => isKept,
      (error) => (isKept && Object(error).outcomeKnown === false ? undefined : false),
    );
  }
}
