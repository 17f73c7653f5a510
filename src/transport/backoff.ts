import type { Random } from '../platform/random.ts';

export interface Backoff {
  readonly reconnectFromMs: number;
  readonly reconnectToMs: number;
  readonly random: Random;
}

/**
 * Returns the delay before the next connection attempt. The delay doubles with each failure, up to
 * `reconnectToMs`. Half of it is random jitter, so that nodes that were disconnected together do not all
 * retry at once.
 */
export function backoffMs({ reconnectFromMs, reconnectToMs, random }: Backoff, failures: number): number {
  let waitMs = reconnectFromMs;
  for (let i = 0; i < failures && waitMs < reconnectToMs; i += 1) waitMs *= 2;
  waitMs = Math.min(waitMs, reconnectToMs);
  return random.integer(Math.ceil(waitMs / 2), waitMs + 1);
}
