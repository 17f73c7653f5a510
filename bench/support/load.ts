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

/** The latency of each call of a load, and the time that all of them took. */
export interface TimedCalls {
  readonly latenciesMs: readonly number[];
  readonly elapsedMs: number;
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
  return summarize(await runOffered(call, { perSecond, seconds }, time));
}

/** Like `offerCalls`, but returns every latency. */
export async function runOffered(
  call: () => Promise<unknown>,
  { perSecond, seconds }: Pick<OfferedLoad, 'perSecond' | 'seconds'>,
  time: Clock = clock,
): Promise<TimedCalls> {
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
  return { latenciesMs: latencies, elapsedMs: time.now() - countsFrom };
}

/** Runs a closed-loop load of `call`, which receives the caller's number. Counting starts after half a second. */
export async function measureCalls(
  call: (caller: number) => Promise<unknown>,
  callers: number,
  seconds: number,
): Promise<Measured> {
  await runCallers(call, callers, 0.5);
  return summarize(await runCallers(call, callers, seconds));
}

/** Like `measureCalls`, but counts from the first call, and returns every latency. */
export async function runCallers(
  call: (caller: number) => Promise<unknown>,
  callers: number,
  seconds: number,
): Promise<TimedCalls> {
  const latenciesMs: number[] = [];
  const startedAt = clock.now();
  const runCaller = async (caller: number): Promise<void> => {
    while (clock.now() < startedAt + seconds * 1000) {
      const calledAt = clock.now();
      await call(caller);
      latenciesMs.push(clock.now() - calledAt);
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, at) => runCaller(at)));
  return { latenciesMs, elapsedMs: clock.now() - startedAt };
}

function summarize({ latenciesMs, elapsedMs }: TimedCalls): Measured {
  const latencies = Float64Array.from(latenciesMs);
  return {
    kind: 'measured',
    perSecond: (latencies.length / elapsedMs) * 1000,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
  };
}
