import { AnswerScale } from '../codec/answer-scale.ts';
import { WEIGHT_PER_BYTE_MAX } from '../codec/weight.ts';
import type { WeightLimit } from './weight-limit.ts';

/**
 * Weighs the rows of one list while they are decoded. Weighing costs a fifth of a read, so it begins only once the rows are long enough
 * to exceed the limit. Most lists end before that.
 */
export class ListScale {
  readonly limit: WeightLimit;
  #bytesUntilWeighing: number;
  readonly #unweighed: (readonly [row: unknown, hasSlices: boolean])[] = [];
  #scale: AnswerScale | null = null;

  constructor(limit: WeightLimit) {
    this.limit = limit;
    this.#bytesUntilWeighing = limit.recentQueryMax / WEIGHT_PER_BYTE_MAX;
  }

  /** The weight of all rows, or 0 before the weighing has begun. */
  get weight(): number {
    return this.#scale?.weight ?? 0;
  }

  /**
   * Adds a row, and returns whether the list is still within the limit.
   *
   * @param length - The length of the encoding from which the row was decoded.
   * @param hasSlices - See `AnswerScale.add`.
   */
  takes(row: unknown, length: number, hasSlices = false): boolean {
    this.#bytesUntilWeighing -= length;
    if (this.#bytesUntilWeighing < 0)
      return !(this.#scale ?? this.#beginWeighing()).add(row, hasSlices).isOver;
    this.#unweighed.push([row, hasSlices]);
    return true;
  }

  #beginWeighing(): AnswerScale {
    // A decoded row is never circular, and the value of a key may be deeper than a definition's data.
    const scale = new AnswerScale(this.limit.maxOf('query'), Number.POSITIVE_INFINITY);
    for (const [row, hasSlices] of this.#unweighed.splice(0)) scale.add(row, hasSlices);
    this.#scale = scale;
    return scale;
  }
}
