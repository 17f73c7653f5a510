import type { Random } from './random.ts';

/** For each kind of jitter, the range from which a delay is drawn. The end of a range is exclusive. */
const JITTER_RANGES = {
  /** Between half of the delay and all of it. */
  equal: (ms) => [Math.ceil(ms / 2), ms + 1],
  /** Between 1 ms and 1 ms more than the delay. */
  full: (ms) => [1, ms + 2],
  /** Between half of the delay and one and a half times the delay, which must be even. */
  centered: (ms) => [ms / 2, ms * 1.5],
  /** Between the delay and twice the delay. */
  added: (ms) => [ms, 2 * ms],
} satisfies Record<string, (ms: number) => [from: number, to: number]>;

export interface Backoff {
  /** The first delay, before jitter. */
  readonly fromMs: number;
  /** The longest delay, before jitter. */
  readonly toMs: number;
  /** Default: `equal`. */
  readonly jitter?: keyof typeof JITTER_RANGES;
}

/**
 * Returns the delay before a retry. It starts at `fromMs` and doubles with each failure, up to `toMs`.
 *
 * @param random - Adds jitter, so that callers that failed together do not all retry at once.
 */
export function backoffMs(backoff: Backoff, failures: number, random?: Random): number {
  const ms = Math.min(backoff.fromMs * 2 ** failures, backoff.toMs);
  return random === undefined ? ms : random.integer(...JITTER_RANGES[backoff.jitter ?? 'equal'](ms));
}
