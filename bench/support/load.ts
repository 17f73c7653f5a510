import { nodeClock } from '../../src/platform/node-clock.ts';
import { percentile } from './percentile.ts';

/** A closed-loop load: each caller waits for one call to finish before it makes the next. */
export interface LoadSettings {
  readonly operation: 'propose' | 'linearizable' | 'lease' | 'local';
  readonly callers: number;
  /** The size of each proposed value. */
  readonly valueBytes?: number;
  readonly seconds: number;
}

export interface Measured {
  readonly kind: 'measured';
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The `RaftNode` or `Client` that receives the load. */
export interface LoadTarget {
  propose(value: Uint8Array): Promise<unknown>;
  read(query: null, options: { readonly consistency: 'linearizable' | 'lease' | 'local' }): Promise<unknown>;
}

/**
 * How long to apply load before measuring. A real server runs for days, and V8 keeps optimizing the hot code
 * for about fifteen seconds.
 */
export const WARM_SECONDS = 15;

const clock = nodeClock();

export function measureLoad(
  target: LoadTarget,
  { operation, callers, valueBytes = 0, seconds }: LoadSettings,
): Promise<Measured> {
  const value = new Uint8Array(valueBytes).fill(120);
  const call = (): Promise<unknown> =>
    operation === 'propose' ? target.propose(value) : target.read(null, { consistency: operation });
  return measureCalls(call, callers, seconds);
}

/** Runs a closed-loop load of `call`, which receives the caller's number. Counting starts after half a second. */
export async function measureCalls(
  call: (caller: number) => Promise<unknown>,
  callers: number,
  seconds: number,
): Promise<Measured> {
  const runCaller = async (caller: number, untilMs: number, latencies: number[]): Promise<void> => {
    while (clock.now() < untilMs) {
      const calledAt = clock.now();
      await call(caller);
      latencies.push(clock.now() - calledAt);
    }
  };
  const runCallers = async (durationMs: number): Promise<number[]> => {
    const latencies: number[] = [];
    const untilMs = clock.now() + durationMs;
    await Promise.all(Array.from({ length: callers }, (_, at) => runCaller(at, untilMs, latencies)));
    return latencies;
  };
  await runCallers(500);
  const startedAt = clock.now();
  const latencies = Float64Array.from(await runCallers(seconds * 1000));
  const perSecond = (latencies.length / (clock.now() - startedAt)) * 1000;
  return {
    kind: 'measured',
    perSecond,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
  };
}
