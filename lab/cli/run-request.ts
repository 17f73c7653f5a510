import { didYouMean } from '../scenario/did-you-mean.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { loadScenario } from './load-scenario.ts';
import type { Machine } from './machine.ts';
import { ResultFile } from './result-file.ts';
import type { Drawn } from './run-drawing.ts';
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
  readonly draws: Drawn | null;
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
  machine: Machine,
): { ok: true; request: RunRequest } | { ok: false; mistakes: readonly string[] } {
  const mistakes: string[] = [];
  const first = wholeNumber('--seed', seed ?? String(SEED_DEFAULT), 0, SEED_MAX, mistakes);
  const count = wholeNumber('--runs', runs ?? '1', 1, RUNS_MAX, mistakes);
  // Parallel runs on real processes would compete for the CPU, which makes their time bounds meaningless.
  const jobsMax = world === 'processes' ? 1 : JOBS_MAX;
  const threads = wholeNumber(
    '--jobs',
    jobs ?? String(Math.min(machine.cores, jobsMax)),
    1,
    JOBS_MAX,
    mistakes,
  );
  if (threads !== null && threads > jobsMax) {
    mistakes.push(
      `--jobs: found ${threads}, expected 1: parallel runs on real processes would slow each other down`,
    );
  }
  if (first !== null && count !== null && first + count - 1 > SEED_MAX) {
    mistakes.push(`--runs: found ${count} from seed ${first}, expected a last seed of at most ${SEED_MAX}`);
  }

  const scenarios: Scenario[] = [];
  for (const [position, word] of positionals.entries()) {
    if (isOption(word)) {
      mistakes.push(unknownOption(word));
      continue;
    }
    const wrong: string[] = [];
    const scenario = loadScenario(word, machine, wrong);
    if (scenario !== null) scenarios.push(scenario);
    // In `--sed 7`, the 7 is the value of an unknown option that was already reported. Do not report it as a
    // missing file.
    const before = positionals[position - 1];
    const isValue = before !== undefined && isOption(before) && !before.includes('=') && /^\d+$/.test(word);
    if (!isValue) mistakes.push(...wrong);
  }
  if (positionals.length === 0)
    mistakes.push('found no scenario file, expected at least one file or a name from `kontiki list`');

  const outputs = [
    ['--json', json],
    ['--junit', junit],
    ['--report', report === false ? undefined : report],
  ] as const;
  const [printed, ...more] = outputs.flatMap(([option, path]) => (path === '-' ? [option] : []));
  for (const option of more) {
    mistakes.push(`${option} -: stdout is already used by ${printed} -; write one of them to a file`);
  }
  const files = outputs.flatMap(([option, path]) =>
    path === undefined
      ? []
      : (ResultFile.prepare(option, path, { scenarios: positionals, machine, mistakes }) ?? []),
  );
  if (mistakes.length > 0 || first === null || count === null || threads === null) {
    for (const file of files) file.abandon();
    return { ok: false, mistakes };
  }
  const seeds = Array.from({ length: count }, (_, i) => first + i);
  return {
    ok: true,
    request: {
      scenarios,
      seeds,
      jobs: Math.min(threads, scenarios.length * count),
      files,
      draws: report === false ? null : report === undefined ? 'violations' : 'one',
      printsResults: printed !== undefined,
    },
  };
}

function wholeNumber(
  option: string,
  found: string,
  from: number,
  to: number,
  mistakes: string[],
): number | null {
  const value = /^\d{1,16}$/.test(found) ? Number(found) : Number.NaN;
  if (value >= from && value <= to) return value;
  mistakes.push(`${option}: found ${JSON.stringify(found)}, expected an integer from ${from} to ${to}`);
  return null;
}

function isOption(word: string): boolean {
  return word.startsWith('-') && word !== '-';
}

function unknownOption(word: string): string {
  const name = word.split('=')[0] ?? word;
  const meant = didYouMean(name, OPTIONS);
  const hint = meant === null ? '' : `; did you mean ${meant}?`;
  return `found the unknown option ${name}, expected one of ${OPTIONS.join(', ')}${hint}`;
}
