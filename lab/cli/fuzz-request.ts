import { availableParallelism } from 'node:os';
import { parseDuration } from '../scenario/durations.ts';

/** The command-line arguments of `kontiki fuzz`, before validation. */
export interface FuzzArguments {
  readonly time: string;
  readonly seed: string | undefined;
  readonly jobs: string | undefined;
  readonly runs: string | undefined;
  readonly shard: string | undefined;
  readonly out: string;
  readonly machine: string | undefined;
  readonly guided: boolean;
}

export interface FuzzRequest {
  readonly timeMs: number;
  readonly seed: number;
  readonly jobs: number;
  /** The maximum number of runs, or null to run until the time is up. */
  readonly runs: number | null;
  readonly shard: { readonly part: number; readonly of: number };
}

const SEED_MAX = 2 ** 32 - 1;

/** Validates the arguments, and returns either the request or all problems, one line each. */
export function readFuzzRequest(
  written: FuzzArguments,
  seedByChance: number,
):
  | { readonly ok: true; readonly request: FuzzRequest }
  | { readonly ok: false; readonly mistakes: string[] } {
  const mistakes: string[] = [];
  const whole = (option: string, text: string, from: number, to: number): number => {
    const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= from && value <= to) return value;
    mistakes.push(`${option}: found ${JSON.stringify(text)}, expected an integer from ${from} to ${to}`);
    return from;
  };
  const time = parseDuration(written.time);
  if (!time.ok) mistakes.push(`--time: found ${JSON.stringify(written.time)}, expected ${time.expected}`);
  else if (time.value === 0)
    mistakes.push('--time: found a duration of zero, expected a positive duration such as 60s');
  const seed = whole('--seed', written.seed ?? String(seedByChance), 0, SEED_MAX);
  const jobs = whole(
    '--jobs',
    written.jobs ?? String(Math.min(availableParallelism(), JOBS_MAX)),
    1,
    JOBS_MAX,
  );
  const runs = written.runs === undefined ? null : whole('--runs', written.runs, 1, 1_000_000_000);
  const shard = shardOf(written.shard ?? '1/1');
  if (shard === null) {
    mistakes.push(`--shard: found ${JSON.stringify(written.shard)}, expected <part>/<total>, such as 1/4`);
  }
  if (mistakes.length > 0 || !time.ok || shard === null) return { ok: false, mistakes };
  return { ok: true, request: { timeMs: time.value, seed, jobs, runs, shard } };
}

const JOBS_MAX = 256;

function shardOf(text: string): FuzzRequest['shard'] | null {
  const [, part = 0, of = 0] = (/^(\d{1,6})\/(\d{1,6})$/.exec(text) ?? []).map(Number);
  return part >= 1 && part <= of ? { part, of } : null;
}
