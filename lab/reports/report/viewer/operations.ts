import { type PackedLines, unpackLines } from '../page/packed-lines.ts';
import type { OperationColumns } from '../page/timeline.ts';
import type { Span } from './span.ts';
import { unpack } from './unpack.ts';

/** One client operation, with its description, timing and outcome. */
export interface ClientOperation {
  readonly what: string;
  readonly calledMs: number;
  readonly tookMs: number;
  readonly outcome: string;
}

/** The client operations of a run in call order, with lookup by time. */
export class Operations {
  readonly count: number;
  readonly calledMs: Float64Array;
  readonly tookMs: Float64Array;
  readonly outcomes: string;
  /** The times at which operations were acknowledged, sorted. */
  readonly acknowledgedMs: Float64Array;
  readonly #longestMs: number;
  /** The description of each operation, decoded on first use. */
  #descriptions: Promise<readonly string[]> | null = null;

  constructor({ after, took, outcomes }: OperationColumns) {
    this.count = after.length;
    this.outcomes = outcomes;
    let calledUs = 0;
    this.calledMs = Float64Array.from(after, (us) => {
      calledUs += us;
      return calledUs / 1000;
    });
    this.tookMs = Float64Array.from(took, (us) => us / 1000);
    this.#longestMs = this.tookMs.reduce((most, ms) => Math.max(most, ms), 0);
    this.acknowledgedMs = this.calledMs
      .map((called, at) => called + (took[at] ?? 0) / 1000)
      .filter((_, at) => outcomes[at] === 'o')
      .sort();
  }

  /** Returns the operations that were pending at a time, in call order. */
  async pendingAt(atMs: number): Promise<readonly ClientOperation[]> {
    const found: Promise<ClientOperation>[] = [];
    for (let at = lowerBound(this.calledMs, atMs - this.#longestMs); at < this.count; at += 1) {
      const [calledMs = 0, tookMs = 0] = [this.calledMs[at], this.tookMs[at]];
      if (calledMs > atMs) break;
      if (calledMs + tookMs >= atMs) found.push(this.at(at));
    }
    return Promise.all(found);
  }

  /** Returns the operation at a position in call order. */
  async at(at: number): Promise<ClientOperation> {
    this.#descriptions ??= unpack<PackedLines>('operations').then(unpackLines);
    const [what = '', calledMs = 0, tookMs = 0] = [
      (await this.#descriptions)[at],
      this.calledMs[at],
      this.tookMs[at],
    ];
    return { what, calledMs, tookMs, outcome: this.outcomes[at] ?? '' };
  }

  /**
   * Returns the index range of the operations called in a time span, with `from` inclusive and `to`
   * exclusive.
   */
  calledIn({ fromMs, toMs }: Span): { from: number; to: number } {
    return { from: lowerBound(this.calledMs, fromMs), to: lowerBound(this.calledMs, toMs) };
  }
}

/** Returns the first index in a sorted array whose element is at least `value`. */
export function lowerBound(sorted: Float64Array, value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? 0) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
