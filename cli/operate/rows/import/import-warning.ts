import type { CheckedBatch } from '../../../../src/definition/admin/protocol.ts';
import { messageOf } from '../../../environment.ts';
import type { ClusterContext } from '../../cluster/cluster-command.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { bytesOf } from './batches.ts';
import type { FieldTypes } from './field-types.ts';
import type { InputRow } from './input-rows.ts';
import { describeWarnings, RowSurvey, storedTypes } from './row-survey.ts';

const WITHOUT_INDEXES: CheckedBatch = { indexes: [], refused: 0, firstRefusal: null };

/** Warns once that an import has added rows that do not suit their table. A failed check never stops the import. */
export class ImportWarning {
  readonly #cluster: ClusterRows;
  readonly #table: string;
  readonly #context: ClusterContext;
  /** Null if no further batch needs a check. */
  #stored: FieldTypes | null = null;
  #hasIndexes = true;

  constructor(cluster: ClusterRows, table: string, context: ClusterContext) {
    this.#cluster = cluster;
    this.#table = table;
    this.#context = context;
  }

  /** Call it before the first write, so that the sample has none of the imported rows. */
  async begin(): Promise<void> {
    this.#stored = await storedTypes(this.#cluster, this.#table).catch((error) => this.#giveUp(error));
  }

  /** Returns the warnings about a batch. It never rejects, so it can run while the leader writes that batch. */
  async check(rows: readonly InputRow[]): Promise<readonly string[]> {
    if (this.#stored === null) return [];
    const survey = new RowSurvey(this.#stored);
    try {
      survey.add(
        rows,
        this.#hasIndexes ? await this.#cluster.check(this.#table, bytesOf(rows)) : WITHOUT_INDEXES,
      );
      this.#hasIndexes = survey.indexes.size > 0;
    } catch (error) {
      this.#stored = this.#giveUp(error);
    }
    return survey.warnings;
  }

  show(warnings: readonly string[]): void {
    if (warnings.length === 0) return;
    this.#stored = null;
    this.#context.output.note(
      ...describeWarnings(warnings),
      'An import replaces no row, so delete the wrong ones before you import a corrected file. --dry-run checks a whole file.',
    );
  }

  #giveUp(error: unknown): null {
    const { output, signal } = this.#context;
    if (!signal.aborted)
      output.note(`The types and index keys of the rows are not checked: ${messageOf(error)}.`);
    return null;
  }
}
