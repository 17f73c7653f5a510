import {
  EXAMPLES_MAX,
  type ImportedBatch,
  type KeyParts,
  type TableSummary,
} from '../../../../src/definition/protocol/admin.ts';
import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import { formatKey, tagged } from '../row-text.ts';
import type { InputRow } from './input-rows.ts';

/** Adds up the batches of an import, and describes what it has done and left undone. */
export class ImportSummary {
  readonly table: string;
  added = 0;
  differing = 0;
  #equal = 0;
  #isRepeated = false;
  readonly #examples: { readonly line: number; readonly key: KeyParts }[] = [];
  readonly #cells: readonly string[];

  constructor(table: string, tables: readonly TableSummary[]) {
    this.table = table;
    this.#cells = tables.filter(({ kind }) => kind === 'cell').map(({ name }) => name);
  }

  get taken(): number {
    return this.added + this.#equal + this.differing;
  }

  /** @param rows - The rows that the batch has counted. */
  add(batch: ImportedBatch & { readonly isRepeated: boolean }, rows: readonly InputRow[]): void {
    this.added += batch.added;
    this.#equal += batch.equal;
    this.differing += batch.differing;
    this.#isRepeated ||= batch.isRepeated && batch.equal > 0;
    for (const [position, key] of batch.examples.slice(0, EXAMPLES_MAX - this.#examples.length))
      this.#examples.push({ line: (rows[position] as InputRow).line, key });
  }

  get json(): object {
    const { table, added } = this;
    const examples = tagged(this.#examples);
    return { table, added, equal: this.#equal, differing: this.differing, examples, cells: this.#cells };
  }

  get lines(): string[] {
    return [
      `Added ${formatCounted(this.added, 'row')} to ${this.table}.`,
      ...this.#skippedLines,
      'No handler or schema has run, and no event was emitted.',
      'Warning: counters and timers are unchanged. If a counter gives new rows their keys, it must be beyond the imported ' +
        'keys, or the next command replaces an imported row.',
      ...(this.#cells.length === 0
        ? []
        : [`The cells are: ${this.#cells.join(', ')}. Set one with \`kontiki rows put CELL VALUE\`.`]),
    ];
  }

  get #skippedLines(): string[] {
    if (this.taken === this.added) return [];
    const more = this.differing - this.#examples.length;
    return [
      `Skipped ${formatCounted(this.taken - this.added, 'row')} whose key was present: ${formatCount(this.#equal)} equal, and ${formatCount(this.differing)} differing. The stored rows were kept.`,
      ...this.#examples.map(({ line, key }) => `  line ${line} differs from the row ${formatKey(key)}`),
      ...(more > 0 ? [`  and ${formatCount(more)} more`] : []),
      ...(this.differing > 0
        ? [
            'The differing rows were not imported. Give them other keys, or replace the stored ones with `kontiki rows put`.',
          ]
        : []),
      ...(this.#isRepeated
        ? ['A batch was repeated after a lost answer, so this run may have added some of the equal rows.']
        : []),
    ];
  }
}
