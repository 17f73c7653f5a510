import type { Operation } from '../../workload/history.ts';

/**
 * The first operation that showed that a cluster was serving again, and the time from a given moment until
 * that operation returned.
 */
export interface Recovery {
  readonly operation: Operation;
  readonly durationMs: number;
}

/**
 * Returns the first operation to be acknowledged among those called at or after `atMs`, or null if there is
 * none. An operation called earlier does not prove recovery, because it may also have been committed earlier.
 */
export function recoveryAfter(operations: readonly Operation[], atMs: number): Recovery | null {
  let first: Recovery | null = null;
  let firstSequence = 0;
  for (const operation of operations) {
    const { outcome, calledAtMs } = operation;
    if (calledAtMs < atMs || outcome?.kind !== 'ok') continue;
    if (first === null || outcome.sequence < firstSequence) {
      // Clocks have microsecond resolution, so round the floating-point difference back to microseconds.
      first = { operation, durationMs: Math.round((outcome.atMs - atMs) * 1000) / 1000 };
      firstSequence = outcome.sequence;
    }
  }
  return first;
}

/** Returns the clients that have a pending operation and have had no operation acknowledged since `atMs`. */
export function unansweredSince(operations: readonly Operation[], atMs: number): number[] {
  const answered = new Set(
    operations.flatMap(({ client, outcome }) =>
      outcome?.kind === 'ok' && outcome.atMs >= atMs ? [client] : [],
    ),
  );
  return operations.flatMap(({ client, outcome }) =>
    outcome === null && !answered.has(client) ? [client] : [],
  );
}
