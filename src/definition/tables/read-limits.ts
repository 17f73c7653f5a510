// Limits what a call reads. Heaps differ between replicas, so the limit applies only to code that one replica runs alone: a query, and
// a handler or migration whose writes are replicated. A replayed handler must run as it first did.
import { AnswerScale } from '../../common/codec/answer-scale.ts';
import { ListScale } from '../../common/requests/list-scale.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import { copyData, copyWatching } from '../data.ts';
import type { CursorSources } from './cursor-sources.ts';
import { TooHeavy } from './row-limits.ts';
import { decodeRow, hasSlices } from './row-reader.ts';
import { estimateRest, type ListedRange } from './row-sample.ts';
import type { Encoded } from './row-writer.ts';

/** The parts of `Shared` that the limit uses. */
export interface ReadContext {
  readonly weights: WeightLimit | null;
  readonly journal: object | null;
  writeFailure: Error | null;
  /** Present while a query runs. Its failure is kept apart from `writeFailure`, which the next replayed command would throw. */
  query: { failure: Error | null; readonly sources: CursorSources | null } | null;
}

/** A list that reaches this length estimates the weight of its other rows. */
const SAMPLED_AFTER_ROWS = 1024;

/** Decodes the rows of one `list` or `page`. */
export class RowList {
  readonly rows: unknown[] = [];
  readonly #table: string;
  readonly #range: ListedRange;
  readonly #context: ReadContext;
  readonly #scale: ListScale | null;

  constructor(table: string, range: ListedRange, context: ReadContext) {
    const { weights, query, journal } = context;
    const isLimited = weights !== null && (query !== null || journal !== null);
    this.#table = table;
    this.#range = range;
    this.#context = context;
    this.#scale = isLimited ? new ListScale(weights) : null;
  }

  /** @throws ReadFailed or TooHeavy once the rows exceed the limit. The call then fails, even if it catches the error. */
  push(encoded: Encoded): void {
    const row = decodeRow(encoded);
    this.rows.push(row);
    this.#context.query?.sources?.rows.push(encoded);
    const scale = this.#scale;
    if (scale === null) return;
    if (!scale.takes(row, encoded.length, hasSlices(encoded)))
      this.#fail(
        scale,
        scale.weight,
        `the first ${this.rows.length} rows of a list of ${this.#table} already weigh`,
      );
    if (this.rows.length !== SAMPLED_AFTER_ROWS) return;
    const max = scale.limit.maxOf('query');
    const weight = scale.weight + estimateRest(this.#range, this.rows.length, max);
    if (weight > max) this.#fail(scale, weight, `the rows of a list of ${this.#table} would weigh at least`);
  }

  #fail({ limit }: ListScale, weight: number, subject: string): never {
    const [table, context] = [this.#table, this.#context];
    const remedy = `Loop over db.${table}.scan(range), which holds one row at a time, or read fewer rows with page()`;
    if (context.query !== null) {
      context.query.failure ??= limit.errorOf('query', weight, subject, remedy);
      throw context.query.failure;
    }
    const message = limit.explain('query', weight, subject, remedy);
    context.writeFailure ??= new TooHeavy(message, { reason: 'too-large' });
    throw context.writeFailure;
  }
}

/** No part of an answer weighs more than this, so most answers need not be weighed. See `copyWatching`. */
const PART_WEIGHT_MAX = 2048;

/** Like `copyData`, for what a query gives its caller. @throws ReadFailed if the answer exceeds the limit. */
export function copyAnswer<Answer>({ weights }: ReadContext, answer: Answer, root: string): Answer {
  if (weights === null) return copyData(answer, root);
  return copyWatching(answer, root, weights.recentQueryMax / PART_WEIGHT_MAX, () => {
    const remedy = 'Return fewer rows with page(), or compute a smaller result in a loop over scan()';
    weights.checkAnswer(new AnswerScale(weights.maxOf('query')).add(answer).weight, remedy);
  });
}
