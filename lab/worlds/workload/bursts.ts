import type { Random } from '../../../src/platform/random.ts';
import type { BurstsSpec } from '../../model/scenario/feature-specs.ts';

const CALLS_MIN = 10;
const CALLS_MAX = 30;

/**
 * Decides when a workload makes a burst of concurrent calls from one client. Code that batches, queues or drops calls
 * runs only when several of them are waiting.
 */
export class Bursts {
  readonly #spec: BurstsSpec | undefined;
  readonly #random: Random;
  readonly #nowMs: () => number;
  #dueAtMs: number | null = null;

  /** @param spec - If undefined, no burst is ever due. */
  constructor(spec: BurstsSpec | undefined, random: Random, nowMs: () => number) {
    this.#spec = spec;
    this.#random = random;
    this.#nowMs = nowMs;
  }

  /** Returns the number of calls in the burst that is due now, or null if none is due. */
  take(): number | null {
    if (this.#spec === undefined) return null;
    const [{ everyMs }, nowMs] = [this.#spec, this.#nowMs()];
    this.#dueAtMs ??= nowMs + this.#random.integer(0, everyMs);
    if (nowMs < this.#dueAtMs) return null;
    this.#dueAtMs = nowMs + this.#random.integer(1, 2 * everyMs);
    return this.#random.integer(CALLS_MIN, CALLS_MAX + 1);
  }

  /** Makes one call, or a burst of them if one is due. Rejects with the first error, but only once all have ended. */
  async make(call: () => Promise<unknown>): Promise<void> {
    const count = this.take();
    if (count === null) return void (await call());
    const outcomes = await Promise.allSettled(Array.from({ length: count }, call));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** Chooses the kinds of call in a burst. Half of the bursts have a single kind, so that its calls wait together. */
  kindsOf<Kind>(count: number, draw: () => Kind): Kind[] {
    return this.#random.integer(0, 2) === 0 ? Array(count).fill(draw()) : Array.from({ length: count }, draw);
  }
}
