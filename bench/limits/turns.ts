// Measures event-loop turns in the main thread's processor time, which other processes hardly affect.
import { existsSync, readFileSync } from 'node:fs';
import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { row } from '../support/table.ts';

const TARGET_MS = 50;
const SCHEDSTAT = '/proc/thread-self/schedstat';

interface Turn {
  readonly from: number;
  readonly to: number;
  readonly cpuMs: number;
}

export interface TurnFigures {
  /** The longest turn, without garbage collection. */
  readonly longestMs: number;
  /** The most garbage collection in one turn. */
  readonly longestGcMs: number;
  readonly totalMs: number;
}

/** Runs `work`, and prints the figures of its turns. */
export async function phase<Result>(label: string, work: () => Promise<Result>): Promise<Result> {
  const stop = await startMeasuringTurns();
  const result = await work();
  const { longestMs, longestGcMs, totalMs } = await stop();
  const [longest, ...others] = [longestMs, longestGcMs, totalMs].map(
    (ms) => `${Math.round(ms).toLocaleString('en')} ms`,
  );
  row(label, `${longestMs > TARGET_MS ? '! ' : ''}${longest}`, ...others);
  return result;
}

/** Resolves with the function that ends the measurement. */
export async function startMeasuringTurns(): Promise<() => Promise<TurnFigures>> {
  const collections: PerformanceEntry[] = [];
  const observer = new PerformanceObserver((list) => collections.push(...list.getEntries()));
  observer.observe({ entryTypes: ['gc'] });
  await sleep(1);
  const turns: Turn[] = [];
  let [from, cpuBefore] = [performance.now(), cpuMs()];
  const endTurn = (): void => {
    const [to, cpu] = [performance.now(), cpuMs()];
    turns.push({ from, to, cpuMs: Math.min(cpu - cpuBefore, to - from) });
    [from, cpuBefore] = [to, cpu];
  };
  const sampler = setInterval(endTurn, 1);
  return async () => {
    // Work that the last call left for later turns counts too, and Node reports collections with a delay.
    await sleep(50);
    clearInterval(sampler);
    observer.disconnect();
    return figuresOf(turns, collections);
  };
}

function figuresOf(turns: readonly Turn[], collections: readonly PerformanceEntry[]): TurnFigures {
  let [longestMs, longestGcMs, totalMs] = [0, 0, 0];
  for (const turn of turns) {
    totalMs += turn.cpuMs;
    if (turn.cpuMs <= Math.min(longestMs, longestGcMs)) continue;
    const gcMs = turn.cpuMs * shareOf(collections, turn);
    longestMs = Math.max(longestMs, turn.cpuMs - gcMs);
    longestGcMs = Math.max(longestGcMs, gcMs);
  }
  return { longestMs, longestGcMs, totalMs };
}

/** Node reports collections in wall-clock time, so they are charged their share of the turn's processor time. */
function shareOf(collections: readonly PerformanceEntry[], { from, to }: Turn): number {
  let ms = 0;
  for (const { startTime, duration } of collections) if (startTime >= from && startTime < to) ms += duration;
  return Math.min(1, ms / (to - from));
}

/** Only Linux reports the time of one thread. Elsewhere, the collector's and the disk's threads count too. */
const cpuMs = existsSync(SCHEDSTAT)
  ? (): number => Number.parseInt(readFileSync(SCHEDSTAT, 'latin1'), 10) / 1e6
  : (): number => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1000;
    };
