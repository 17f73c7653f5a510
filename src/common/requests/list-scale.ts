import { AnswerScale } from '../codec/answer-scale.ts';
import { WEIGHT_PER_BYTE_MAX } from '../codec/weight.ts';
import type { WeightLimit } from './weight-limit.ts';

/** The first rows of a list are not weighed while they are too short to take more than this share of the limit. Most lists end there. */
const UNWEIGHED_SHARE = 1 / 16;

/** Weighs the rows of one list while they are decoded. */
export class ListScale {
  readonly limit: WeightLimit;
  #unweighedBytes: number;
  #scale: AnswerScale | null = null;

  constructor(limit: WeightLimit) {
    this.limit = limit;
    this.#unweighedBytes = (UNWEIGHED_SHARE * limit.recentQueryMax) / WEIGHT_PER_BYTE_MAX;
  }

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
    this.#unweighedBytes -= length;
    if (this.#unweighedBytes >= 0) return true;
    this.#scale ??= new AnswerScale(this.limit.maxOf('query'));
    return !this.#scale.add(row, hasSlices).isOver;
  }
}
