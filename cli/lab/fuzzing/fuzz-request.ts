import { availableParallelism } from 'node:os';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import type { Feature } from '../../../lab/scenarios/features/contract.ts';
import { hasSeparateModules } from '../../../src/platform/system/node-bundle.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { durationOption, integerOption, invalidOption, JOBS_MAX, SEED_MAX } from '../../option-values.ts';
import type { fuzz } from './commands.ts';

export type FuzzArguments = ArgumentsOf<typeof fuzz>;

export interface FuzzRequest {
  readonly timeMs: number;
  readonly seed: number;
  readonly jobs: number;
  /** The maximum number of runs, or null to run until the time is up. */
  readonly runs: number | null;
  readonly shard: { readonly part: number; readonly of: number };
  readonly failFast: boolean;
  readonly focus: Feature | undefined;
  /** Whether the situations are counted, which takes the separate modules of a clone. */
  readonly hasProbes: boolean;
  readonly listsSituations: boolean;
}

/**
 * Parses the arguments of `kontiki fuzz`, and appends any errors to `problems`. The returned settings are
 * valid only if no error was appended.
 */
export function readFuzzRequest(args: FuzzArguments, env: CliEnvironment, problems: string[]): FuzzRequest {
  const timeMs = durationOption('--time', args.time, problems);
  if (timeMs === 0)
    problems.push('--time: found a duration of zero, expected a positive duration such as 60s');
  const randomSeed = Math.floor(env.now() * 1000) % 1_000_000;
  const seed = integerOption('--seed', args.seed ?? String(randomSeed), 0, SEED_MAX, problems);
  const cores = Math.min(availableParallelism(), JOBS_MAX);
  const jobs = integerOption('--jobs', args.jobs ?? String(cores), 1, JOBS_MAX, problems);
  const runs =
    args.runs === undefined ? null : integerOption('--runs', args.runs, 1, 1_000_000_000, problems);
  const shard = shardOption(args.shard, problems);
  if (shard.of > 1 && args.json !== undefined && args.seed === undefined)
    problems.push(
      '--seed: required with --shard and --json, because only shards with the same seed can be merged',
    );
  const focus = focusable.find(({ name }) => name === args.focus);
  if (args.focus !== undefined && focus === undefined)
    problems.push(
      invalidOption('--focus', args.focus, `one of ${focusable.map(({ name }) => name).join(', ')}`),
    );
  const listsSituations = args.situations === true;
  const hasProbes = hasSeparateModules();
  if (listsSituations && !hasProbes)
    problems.push(
      "--situations: an installed package cannot count situations. Omit the option, or run the command in a clone of Kontiki's repository",
    );
  const failFast = args.failFast ?? false;
  return { timeMs, seed, jobs, runs, shard, failFast, focus, hasProbes, listsSituations };
}

/** Parses `--shard`, and appends an error to `problems` if it is invalid. */
export function shardOption(text: string | undefined, problems: string[]): FuzzRequest['shard'] {
  const [, part = 0, of = 0] = (/^(\d{1,6})\/(\d{1,6})$/.exec(text ?? '1/1') ?? []).map(Number);
  if (part < 1 || part > of) problems.push(invalidOption('--shard', text, '<part>/<total>, such as 1/4'));
  return { part, of };
}
