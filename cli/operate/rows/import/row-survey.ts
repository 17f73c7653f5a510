import type { CheckedBatch } from '../../../../src/definition/protocol/admin.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { FieldTypes } from './field-types.ts';
import type { InputRow } from './input-rows.ts';

interface IndexCounts {
  readonly name: string;
  leftOut: number;
  /** The part of `leftOut` whose keys are invalid, and the line of the first such row. */
  invalid: number;
  line: number | null;
}

/** Returns the types in a sample of a table's rows. */
export async function storedTypes(cluster: ClusterRows, table: string): Promise<FieldTypes> {
  const stored = new FieldTypes();
  await cluster.sample(table, { begin: () => {}, add: (_key, row) => void stored.add(row) });
  return stored;
}

/** Adds up how well the rows of an input suit a table. No schema checks them, and a lookup misses a key of another type. */
export class RowSurvey {
  readonly types = new FieldTypes();
  readonly stored: FieldTypes;
  readonly indexes = new Map<string, IndexCounts>();
  /** The number of rows at which an import would stop, and the first of them. */
  refused = 0;
  firstRefusal: { readonly line: number; readonly message: string } | null = null;

  constructor(stored: FieldTypes) {
    this.stored = stored;
  }

  add(rows: readonly InputRow[], { indexes, refused, firstRefusal }: CheckedBatch): void {
    const lineAt = (position: number): number => (rows[position] as InputRow).line;
    for (const { value, line } of rows) this.types.add(value, line);
    for (const { name, leftOut, invalid } of indexes) {
      const counts = this.indexes.get(name) ?? { name, leftOut: 0, invalid: 0, line: null };
      this.indexes.set(name, counts);
      counts.leftOut += leftOut;
      counts.invalid += invalid.length;
      if (invalid[0] !== undefined) counts.line ??= lineAt(invalid[0]);
    }
    this.refused += refused;
    this.firstRefusal ??= firstRefusal && {
      line: lineAt(firstRefusal.position),
      message: firstRefusal.message,
    };
  }

  get warnings(): string[] {
    const ofIndexes = [...this.indexes.values()]
      .filter(({ invalid }) => invalid > 0)
      .map(({ name, line }) => ({ line, problem: invalidIndexKey(name) }));
    return [...ofIndexes, ...this.types.differencesFrom(this.stored)].map(
      ({ line, problem }) => `line ${line}: ${problem}`,
    );
  }
}

export const invalidIndexKey = (index: string): string =>
  `the index ${index} leaves the row out, because its key is invalid`;

export const ADVICE_ON_TYPES =
  'Write a number without quotes, a date as {"$date":"..."}, and a bigint as {"$bigint":"..."}. If the row is meant as it is, pass --force';

const WARNINGS_MAX = 10;

export function describeWarnings(warnings: readonly string[]): string[] {
  if (warnings.length === 0) return [];
  const more = warnings.length - WARNINGS_MAX;
  return [
    'An import stops at these rows, because lookups may miss them, and handlers may misread them:',
    ...warnings.slice(0, WARNINGS_MAX).map((warning) => `  ${warning}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
    `${ADVICE_ON_TYPES}.`,
  ];
}
