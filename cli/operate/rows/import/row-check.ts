import { CommandFailed } from '../../cluster/failures.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { valueIn } from '../row-item.ts';
import { bytesOf } from './batches.ts';
import { FieldTypes } from './field-types.ts';
import type { InputRow } from './input-rows.ts';
import { invalidIndexKey, storedTypes } from './row-survey.ts';

/** A row that lookups would miss, or that handlers would misread. */
export interface UnsuitableRow {
  /** Its position in its batch. */
  readonly position: number;
  readonly problem: string;
}

/** Finds the first row of a batch that does not suit its table. No schema checks an imported row. */
export class RowCheck {
  /** The types in a sample of the table, and in the other stored rows that the check has read. */
  readonly stored: FieldTypes;
  readonly #cluster: ClusterRows;
  readonly #table: string;
  #hasIndexes = true;

  private constructor(cluster: ClusterRows, table: string, stored: FieldTypes) {
    this.#cluster = cluster;
    this.#table = table;
    this.stored = stored;
  }

  /** Call it before the first write, so that the sample has none of the imported rows. */
  static async open(cluster: ClusterRows, table: string): Promise<RowCheck> {
    return new RowCheck(cluster, table, await storedTypes(cluster, table));
  }

  async firstUnsuitable(rows: readonly InputRow[]): Promise<UnsuitableRow | null> {
    const unindexed = await this.#firstUnindexed(rows);
    return (await this.firstMistyped(rows.slice(0, unindexed?.position))) ?? unindexed;
  }

  async firstMistyped(rows: readonly InputRow[]): Promise<UnsuitableRow | null> {
    if (this.stored.rows === 0 || this.#differenceIn(rows) === undefined) return null;
    for (const [position, row] of rows.entries()) {
      if (this.#differenceIn([row]) === undefined) continue;
      // The sample can miss a rare type, which must not stop the repetition of an import.
      await this.#sampleKeyOf(row);
      const problem = this.#differenceIn([row]);
      if (problem !== undefined) return { position, problem };
    }
    return null;
  }

  async #firstUnindexed(rows: readonly InputRow[]): Promise<UnsuitableRow | null> {
    if (!this.#hasIndexes) return null;
    const { indexes } = await this.#cluster.check(this.#table, bytesOf(rows));
    this.#hasIndexes = indexes.length > 0;
    const found = indexes.flatMap(({ name, invalid }) =>
      invalid.slice(0, 1).map((position) => ({ position, problem: invalidIndexKey(name) })),
    );
    return found.sort((a, b) => a.position - b.position)[0] ?? null;
  }

  #differenceIn(rows: readonly InputRow[]): string | undefined {
    const types = new FieldTypes();
    for (const { value } of rows) types.add(value);
    return types.differencesFrom(this.stored)[0]?.problem;
  }

  /** Adds the types of the stored row that has the same key, if there is one. */
  async #sampleKeyOf(row: InputRow): Promise<void> {
    try {
      const { before } = await this.#cluster.preview({ action: 'put', table: this.#table }, bytesOf([row]));
      if (before !== null) this.stored.add(valueIn(before));
    } catch (error) {
      // The table cannot take this row, and its type is the likely cause.
      if (!(error instanceof CommandFailed)) throw error;
    }
  }
}
