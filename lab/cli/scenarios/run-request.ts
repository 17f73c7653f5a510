import { didYouMean } from '../../scenario/did-you-mean.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { CliEnvironment } from '../environment.ts';
import { loadScenario } from './load-scenario.ts';
import { ResultFile } from './result-file.ts';
import type { ReportMode } from './run-recorder.ts';
import type { WorldArguments } from './world.ts';

/** The command-line arguments of `kontiki run`, before validation. */
export interface RunArguments extends WorldArguments {
  /** Scenario files and names, and any unknown options. */
  readonly positionals: readonly string[];
  readonly seed: string | undefined;
  readonly runs: string | undefined;
  readonly json: string | undefined;
  readonly junit?: string | undefined;
  /** The path of the HTML report. False disables reports, even for violations. */
  readonly report?: string | false | undefined;
  readonly jobs?: string | undefined;
}

export interface RunRequest {
  readonly scenarios: readonly Scenario[];
  /** The seeds to run: consecutive, and at least one. */
  readonly seeds: readonly number[];
  /** The number of parallel runs. */
  readonly jobs: number;
  readonly files: readonly ResultFile[];
  /** Which runs get an HTML report, or null for none. */
  readonly reportMode: ReportMode | null;
  /** Whether stdout carries machine-readable results. Output for humans then goes to stderr. */
  readonly printsResults: boolean;
}

export const SEED_DEFAULT = 1;
const SEED_MAX = 2 ** 32 - 1;
const RUNS_MAX = 1_000_000;
const JOBS_MAX = 256;
const OPTIONS = [
  '--seed',
  '--runs',
  '--jobs',
  '--json',
  '--junit',
  '--report',
  '--no-report',
  '--world',
  '--toxiproxy',
  '--replica',
  '--help',
];

/**
 * Validates all arguments before anything runs, and returns either the request or all problems, one line
 * each.
 */
export function readRunRequest(
  { positionals, seed, runs, jobs, json, junit, report, world }: RunArguments,
  env: CliEnvironment,
): { ok: true; request: RunRequest } | { ok: false; problems: readonly string[] } {
  const problems: string[] = [];
  const first = parseInteger('--seed', seed ?? String(SEED_DEFAULT), 0, SEED_MAX, problems);
  const count = parseInteger('--runs', runs ?? '1', 1, RUNS_MAX, problems);
  // Parallel runs on real processes would compete for the CPU, which makes their time bounds meaningless.
  const jobsMax = world === 'processes' ? 1 : JOBS_MAX;
  const threads = parseInteger('--jobs', jobs ?? String(Math.min(env.cores, jobsMax)), 1, JOBS_MAX, problems);
  if (threads !== null && threads > jobsMax) {
    problems.push(
      `--jobs: found ${threads}, expected 1: parallel runs on real processes would slow each other down`,
    );
  }
  if (first !== null && count !== null && first + count - 1 > SEED_MAX) {
    problems.push(`--runs: found ${count} from seed ${first}, expected a last seed of at most ${SEED_MAX}`);
  }

  const scenarios: Scenario[] = [];
  for (const [position, argument] of positionals.entries()) {
    if (isOption(argument)) {
      problems.push(unknownOption(argument));
      continue;
    }
    const loadProblems: string[] = [];
    const scenario = loadScenario(argument, env, loadProblems);
    if (scenario !== null) scenarios.push(scenario);
    // In `--sed 7`, the 7 is the value of an unknown option that was already reported. Do not report it as a
    // missing file.
    const before = positionals[position - 1];
    const isValue =
      before !== undefined && isOption(before) && !before.includes('=') && /^\d+$/.test(argument);
    if (!isValue) problems.push(...loadProblems);
  }
  if (positionals.length === 0)
    problems.push('found no scenario file, expected at least one file or a name from `kontiki list`');

  const outputs = [
    ['--json', json],
    ['--junit', junit],
    ['--report', report === false ? undefined : report],
  ] as const;
  const [printed, ...more] = outputs.flatMap(([option, path]) => (path === '-' ? [option] : []));
  for (const option of more) {
    problems.push(`${option} -: stdout is already used by ${printed} -; write one of them to a file`);
  }
  const files = outputs.flatMap(([option, path]) =>
    path === undefined
      ? []
      : (ResultFile.prepare(option, path, { scenarios: positionals, env, problems }) ?? []),
  );
  if (problems.length > 0 || first === null || count === null || threads === null) {
    for (const file of files) file.abandon();
    return { ok: false, problems };
  }
  const seeds = Array.from({ length: count }, (_, i) => first + i);
  return {
    ok: true,
    request: {
      scenarios,
      seeds,
      jobs: Math.min(threads, scenarios.length * count),
      files,
      reportMode: report === false ? null : report === undefined ? 'violations' : 'one',
      printsResults: printed !== undefined,
    },
  };
}

function parseInteger(
  option: string,
  found: string,
  from: number,
  to: number,
  problems: string[],
): number | null {
  const value = /^\d{1,16}$/.test(found) ? Number(found) : Number.NaN;
  if (value >= from && value <= to) return value;
  problems.push(`${option}: found ${JSON.stringify(found)}, expected an integer from ${from} to ${to}`);
  return null;
}

function isOption(argument: string): boolean {
  return argument.startsWith('-') && argument !== '-';
}

function unknownOption(argument: string): string {
  const name = argument.split('=')[0] ?? argument;
  const suggestion = didYouMean(name, OPTIONS);
  const hint = suggestion === null ? '' : `; did you mean ${suggestion}?`;
  return `found the unknown option ${name}, expected one of ${OPTIONS.join(', ')}${hint}`;
}
