// Decoding a sixth of a large heap takes seconds, and would cost the leader its term before the list is refused. So a long list is
// judged early by a sample of its remaining rows.
import { AnswerScale } from '../../common/codec/answer-scale.ts';
import { decodeRow, hasSlices } from './row-reader.ts';
import type { Encoded } from './row-writer.ts';
import type { Tree } from './tree.ts';

/** The rows that a list reads from a tree. `low` is inclusive, and `high` is exclusive. */
export interface ListedRange {
  readonly tree: Tree;
  readonly low: string;
  readonly high: string;
  readonly isReversed: boolean | undefined;
  readonly limit: number;
}

const SAMPLED_ROWS = 128;
/** The longest rows of a sample count as nothing, because each may be an exception. */
const COUNTED_ROWS = 116;
/** The multiples of this number have evenly spread fractions, so the sample follows no period that the rows may have. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * Returns a low estimate of the weight of the rows after the first `skipped`.
 *
 * @param stopAt - The estimate ends once it has passed this weight.
 */
export function estimateRest(range: ListedRange, skipped: number, stopAt: number): number {
  const { tree, low, high, isReversed, limit } = range;
  const inRange = tree.count(low, high);
  const rest = Math.min(limit, inRange) - skipped;
  if (rest < SAMPLED_ROWS) return 0;
  const first = tree.count('', low) + (isReversed ? inRange - skipped - rest : skipped);
  const rowsEach = rest / SAMPLED_ROWS;
  const sample = Array.from({ length: SAMPLED_ROWS }, (_, at) => {
    const position = Math.floor((at + ((at * GOLDEN_RATIO) % 1)) * rowsEach);
    return tree.entryAt(first + position)[1];
  });
  let weight = 0;
  for (const row of sample.sort((a, b) => a.length - b.length).slice(0, COUNTED_ROWS))
    if (weight <= stopAt) weight += rowsEach * weightOfFurther(row);
  return Math.floor(weight);
}

/** Returns the weight of a row beside another with the same fields. */
function weightOfFurther(encoded: Encoded): number {
  const [row, scale] = [decodeRow(encoded), new AnswerScale(Number.POSITIVE_INFINITY)];
  const before = scale.add(row, hasSlices(encoded)).weight;
  return scale.add(row, hasSlices(encoded)).weight - before;
}
