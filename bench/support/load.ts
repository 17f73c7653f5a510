import type { Clock } from '../../src/platform/clock.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { percentile } from './percentile.ts';

/** A closed-loop load: each caller waits for one call to finish before it makes the next. */
export interface LoadSettings {
  readonly operation: 'propose';
  readonly callers: number;
  /** The size of each proposed value. */
  readonly valueBytes?: number;
  readonly seconds: number;
}

/** An open-loop load: proposals start at a fixed rate, whether or not the earlier ones have finished. */
export interface OfferedLoad {
  readonly operation: 'offer';
  readonly perSecond: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

export type Load = LoadSettings | OfferedLoad;

export interface Measured {
  readonly kind: 'measured';
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The `RaftNode` or `Client` that receives the load. */
export interface LoadTarget {
  propose(value: Uint8Array): Promise<unknown>;
}

/**
 * How long to apply load before measuring. A real server runs for days, and V8 keeps optimizing the hot code
 * for about fifteen seconds.
 */
export const WARM_SECONDS = 15;

/** An open loop counts only the calls that are due after this long. The programs in `programs/` do the same. */
const OFFER_WARM_MS = 250;

const clock = nodeClock();

export function measureLoad(target: LoadTarget, load: Load): Promise<Measured> {
  const value = new Uint8Array(load.valueBytes ?? 0).fill(120);
  if (load.operation === 'offer') return offerCalls(() => target.propose(value), load);
  return measureCalls(() => target.propose(value), load.callers, load.seconds);
}

/**
 * Runs an open-loop load of `call`. A latency counts from the time at which the call was due, not from the time
 * at which it started. A stall of this thread therefore shows in every call that it delayed, which avoids
 * coordinated omission.
 */
export async function offerCalls(
  call: () => Promise<unknown>,
  { perSecond, seconds }: Pick<OfferedLoad, 'perSecond' | 'seconds'>,
  time: Clock = clock,
): Promise<Measured> {
  const startedAt = time.now();
  const countsFrom = startedAt + OFFER_WARM_MS;
  const total = Math.ceil((OFFER_WARM_MS / 1000 + seconds) * perSecond);
  const dueAt = (turn: number): number => startedAt + (turn * 1000) / perSecond;
  const latencies: number[] = [];
  await new Promise<void>((resolve, reject) => {
    let [started, finished] = [0, 0];
    const startDueCalls = (): void => {
      for (const now = time.now(); started < total && dueAt(started) <= now; started += 1) {
        const due = dueAt(started);
        call().then(() => {
          if (due >= countsFrom) latencies.push(time.now() - due);
          finished += 1;
          if (finished === total) resolve();
        }, reject);
      }
      if (started < total) time.setTimer(1, startDueCalls);
    };
    startDueCalls();
  });
  return summarize(latencies, time.now() - countsFrom);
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
  return summarize(await runCallers(seconds * 1000), clock.now() - startedAt);
}

function summarize(latenciesMs: readonly number[], elapsedMs: number): Measured {
  const latencies = Float64Array.from(latenciesMs);
  return {
    kind: 'measured',
    perSecond: (latencies.length / elapsedMs) * 1000,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
  };
}
