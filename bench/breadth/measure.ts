// Takes the samples of a row, in the process of a case. A case yields after each round, so that the builds can take turns.
import { setTimeout as sleep } from 'node:timers/promises';
import { descendantsMs } from './processor-time.ts';

export interface Settings {
  readonly rounds: number;
  readonly isShort: boolean;
  /** False in the process of the other build, so that each baseline runs once in a round. */
  readonly hasBaselines: boolean;
}

export interface Row {
  readonly operation: string;
  /** The interface through which the operation is called. */
  readonly via: string;
  readonly input: string;
  /** Null if no other program does comparable work. */
  readonly baseline: string | null;
  /** Whether the figure is elapsed time instead of processor time. */
  readonly isElapsed?: boolean;
}

export interface Work {
  /** Runs before each round, and is not timed. */
  prepare?(): unknown;
  /** @param call - A number that no other call in this process gets. */
  run(call: number): unknown;
  /** Runs after each round, and is not timed. */
  finish?(): unknown;
  /** Whether a round has one call, because the call uses up what `prepare` made. */
  readonly isOnce?: boolean;
  /** Replaces the usual length of a round. */
  readonly roundMs?: number;
}

export interface Sample {
  readonly row: Row;
  /** Round 0 is the warm-up. */
  readonly round: number;
  readonly rounds: number;
  readonly ms: number;
  readonly baselineMs: number | null;
}

export type Case = AsyncGenerator<Sample, undefined>;

/** A round repeats its call for at least this long. A baseline gets less time, because it has less garbage to collect. */
export const ROUND_MS = { own: 75, baseline: 30 };
/** The warm-up is this many times as long as a round. */
const WARM_UP_FACTOR = 2;
const SLOW_ROUNDS_MAX = 3;

export const settings: Settings = JSON.parse(process.argv[3] as string);
const cleanups: (() => unknown)[] = [];
let calls = 0;

/** @param baseline - Null if there is none, or if its program is not installed. */
export function compare(row: Row, own: Work, baseline: Work | null): Case {
  return takeSamples(row, own, baseline, settings.isShort ? 1 : 0, settings.rounds);
}

/** For a call that starts a process or can take a second. It has fewer rounds, and no warm-up. */
export function compareSlow(row: Row, own: Work, baseline: Work | null): Case {
  return takeSamples(row, own, baseline, 1, Math.min(settings.rounds, SLOW_ROUNDS_MAX));
}

async function* takeSamples(row: Row, own: Work, baseline: Work | null, first: number, rounds: number): Case {
  for (let round = first; round <= rounds; round += 1) {
    const factor = round === 0 ? WARM_UP_FACTOR : 1;
    // The baseline goes first, so that it is not charged for background work that Kontiki's call leaves behind.
    const baselineMs =
      baseline !== null && settings.hasBaselines
        ? await time(baseline, row, factor * ROUND_MS.baseline)
        : null;
    yield { row, round, rounds, baselineMs, ms: await time(own, row, factor * ROUND_MS.own) };
  }
}

/** Returns the mean time of a call. Processor time is that of this process and all its descendants. */
async function time(work: Work, { isElapsed }: Row, durationMs: number): Promise<number> {
  await work.prepare?.();
  const [othersBefore, usageBefore, startedAt] = [descendantsMs(), process.cpuUsage(), performance.now()];
  let count = 0;
  do {
    await work.run(calls++);
    count += 1;
  } while (!work.isOnce && performance.now() - startedAt < (work.roundMs ?? durationMs));
  const [elapsedMs, { user, system }] = [performance.now() - startedAt, process.cpuUsage(usageBefore)];
  const processorMs = (user + system) / 1000 + descendantsMs() - othersBefore;
  await work.finish?.();
  return (isElapsed ? elapsedMs : processorMs) / count;
}

/** Registers work for the end of the case. The latest runs first. */
export function atEnd(cleanup: () => unknown): void {
  cleanups.unshift(cleanup);
}

export async function runCleanups(): Promise<void> {
  for (const cleanup of cleanups.splice(0)) await cleanup();
}

/** Repeats an attempt until it resolves. After a minute, it rejects with the latest error. */
export async function retry<Value>(attempt: () => Promise<Value>): Promise<Value> {
  const deadline = performance.now() + 60_000;
  while (true) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(10);
    }
  }
}

export function amount(count: number, unit: string): string {
  return `${count.toLocaleString('en')} ${unit}`;
}
