import type { Operation } from './history.ts';

/**
 * The latencies of acknowledged operations, from call to response, in milliseconds. They are 0 if no
 * operation was acknowledged.
 */
export interface Latencies {
  readonly medianMs: number;
  readonly p99Ms: number;
}

export function latenciesOf(operations: readonly Operation[]): Latencies {
  const sorted = operations
    .flatMap(({ calledAtMs, outcome }) => (outcome?.kind === 'ok' ? [outcome.atMs - calledAtMs] : []))
    .sort((a, b) => a - b);
  const at = (share: number): number => {
    const ms = sorted[Math.floor((sorted.length - 1) * share)] ?? 0;
    return Math.round(ms * 1000) / 1000;
  };
  return { medianMs: at(0.5), p99Ms: at(0.99) };
}
