import { availableParallelism } from 'node:os';
import { parseDuration } from '../../scenario/values/durations.ts';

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
  args: FuzzArguments,
  randomSeed: number,
):
  | { readonly ok: true; readonly request: FuzzRequest }
  | { readonly ok: false; readonly problems: string[] } {
  const problems: string[] = [];
  const parseInteger = (option: string, text: string, from: number, to: number): number => {
    const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= from && value <= to) return value;
    problems.push(`${option}: found ${JSON.stringify(text)}, expected an integer from ${from} to ${to}`);
    return from;
  };
  const time = parseDuration(args.time);
  if (!time.ok) problems.push(`--time: found ${JSON.stringify(args.time)}, expected ${time.expected}`);
  else if (time.value === 0)
    problems.push('--time: found a duration of zero, expected a positive duration such as 60s');
  const seed = parseInteger('--seed', args.seed ?? String(randomSeed), 0, SEED_MAX);
  const jobs = parseInteger(
    '--jobs',
    args.jobs ?? String(Math.min(availableParallelism(), JOBS_MAX)),
    1,
    JOBS_MAX,
  );
  const runs = args.runs === undefined ? null : parseInteger('--runs', args.runs, 1, 1_000_000_000);
  const shard = parseShard(args.shard ?? '1/1');
  if (shard === null) {
    problems.push(`--shard: found ${JSON.stringify(args.shard)}, expected <part>/<total>, such as 1/4`);
  }
  if (problems.length > 0 || !time.ok || shard === null) return { ok: false, problems };
  return { ok: true, request: { timeMs: time.value, seed, jobs, runs, shard } };
}

const JOBS_MAX = 256;

function parseShard(text: string): FuzzRequest['shard'] | null {
  const [, part = 0, of = 0] = (/^(\d{1,6})\/(\d{1,6})$/.exec(text) ?? []).map(Number);
  return part >= 1 && part <= of ? { part, of } : null;
}
