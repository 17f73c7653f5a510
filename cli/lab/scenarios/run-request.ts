import { resolve } from 'node:path';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { quote } from '../../../lab/reports/report/replay.ts';
import { spellingHint } from '../../../src/common/did-you-mean.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, replacesInput } from '../../environment.ts';
import { expandFiles } from '../../file-patterns.ts';
import { integerOption, JOBS_MAX, SEED_MAX } from '../../option-values.ts';
import { run } from './commands.ts';
import { findIgnoredSettings } from './comparing/ignored-settings.ts';
import { readVariants } from './comparing/set-option.ts';
import { loadScenarios } from './load-scenario.ts';
import { prepareResultFile, type ResultFile } from './result-file.ts';
import { shippedScenarios } from './shipped-scenarios.ts';

/** The command-line arguments of `kontiki run`, before validation. */
export type RunArguments = ArgumentsOf<typeof run>;

/**
 * Which runs get an HTML report. `one`: only the run with the worst result. `violations`: for each checker,
 * the first run that failed it.
 */
export type ReportMode = 'one' | 'violations';

export interface RunRequest {
  /** The command line that repeats all runs. */
  readonly command: string;
  /** With `--set`, each variant of each file. */
  readonly scenarios: readonly Scenario[];
  readonly hasVariants: boolean;
  /** The seeds to run: consecutive, and at least one. */
  readonly seeds: readonly number[];
  /** The number of parallel runs. */
  readonly jobs: number;
  readonly files: readonly ResultFile[];
  /** Which runs get an HTML report, or null for none. */
  readonly reportMode: ReportMode | null;
  /**
   * Whether the user asked for JSON or other result files on stdout (as with `--json -`). Output for humans
   * then goes to stderr.
   */
  readonly printsResults: boolean;
}

const SUBJECTS = ['app', 'machine', 'command'] as const;

/** Returns the given options that make scenarios run the user's own code. */
export function subjectsIn(args: Pick<RunArguments, (typeof SUBJECTS)[number]>): string[] {
  return SUBJECTS.filter((name) => args[name] !== undefined);
}

const RUNS_MAX = 1_000_000;
const OPTIONS = [...Object.keys(run.parameters).flatMap((syntax) => /^--\S+/.exec(syntax) ?? []), '--help'];

/**
 * Validates all arguments of `kontiki run` before any scenario runs, and returns them in parsed form. If any
 * is invalid, appends all errors to `problems` and returns null.
 */
export function readRunRequest(
  args: RunArguments,
  env: CliEnvironment,
  problems: string[],
): RunRequest | null {
  const { scenarios: positionals, seed, runs, jobs, json, junit, report, world, set, ...subject } = args;
  const first = integerOption('--seed', seed ?? '1', 0, SEED_MAX, problems);
  const count = integerOption('--runs', runs ?? '1', 1, RUNS_MAX, problems);
  // Allow only one run at a time on real processes. Parallel runs would compete for the CPU, and could miss a
  // scenario's deadlines for that reason alone.
  const [own] = subjectsIn(subject);
  const jobsMax = world === 'processes' || own !== undefined ? 1 : JOBS_MAX;
  const threads = integerOption(
    '--jobs',
    jobs ?? String(Math.min(env.cores, jobsMax)),
    1,
    JOBS_MAX,
    problems,
  );
  if (threads > jobsMax) {
    const why =
      own === undefined
        ? 'parallel runs on real processes would slow each other down'
        : `--${own} makes one run at a time`;
    problems.push(`--jobs: found ${threads}, expected 1: ${why}`);
  }
  if (subject.test !== undefined && subject.command === undefined)
    problems.push('--test: requires --command');
  if (first + count - 1 > SEED_MAX) {
    problems.push(`--runs: found ${count} from seed ${first}, expected a last seed of at most ${SEED_MAX}`);
  }

  const variants = readVariants(set, problems);
  const scenarios: Scenario[] = [];
  const inputs = new Set<string>();
  for (const [position, argument] of positionals.entries()) {
    if (isOption(argument)) {
      problems.push(unknownOption(argument));
      continue;
    }
    const loadProblems: string[] = [];
    // A folder that happens to have the name of a built-in scenario does not hide that scenario.
    const names =
      /^[a-z\d-]+$/.test(argument) && shippedScenarios().includes(argument)
        ? [argument]
        : expandFiles(argument, ['.yaml', '.yml'], loadProblems);
    for (const name of names) {
      inputs.add(resolve(name));
      scenarios.push(...loadScenarios(name, variants, env, loadProblems, subject));
    }
    // Skip the value of an unknown option. In the mistyped `--sed 7`, `--sed` has already been reported, and
    // `7` must not also be reported as a missing scenario file.
    const before = positionals[position - 1];
    const isValue =
      before !== undefined && isOption(before) && !before.includes('=') && /^\d+$/.test(argument);
    if (!isValue) problems.push(...loadProblems);
  }
  problems.push(...new Set(scenarios.flatMap((one) => findIgnoredSettings(one, { ...subject, world }))));
  if (positionals.length === 0)
    problems.push('found no scenario file, expected at least one file or a name from `kontiki list`');

  const outputs = [
    ['--json', json],
    ['--junit', junit],
    ['--report', typeof report === 'string' ? report : undefined],
  ] as const;
  const [printed, ...more] = outputs.flatMap(([option, path]) => (path === '-' ? [option] : []));
  for (const option of more) {
    problems.push(`${option} -: stdout is already used by ${printed} -; write one of them to a file`);
  }
  const files: ResultFile[] = [];
  for (const [option, path] of outputs) {
    if (path === undefined) continue;
    const file = inputs.has(resolve(path))
      ? `${option} ${path}: this file is one of the scenarios to run and would be overwritten; choose another file`
      : isScenarioFile(path, env)
        ? `${option} ${path}: this file is a scenario and would be overwritten; put the name of the file to write after ${option}`
        : prepareResultFile(option, path, env);
    if (typeof file === 'string') problems.push(file);
    else files.push(file);
  }
  if (problems.length > 0) {
    for (const file of files) file.abandon();
    return null;
  }
  const seeds = Array.from({ length: count }, (_, i) => first + i);
  return {
    command: commandOf(args),
    scenarios,
    hasVariants: variants !== null,
    seeds,
    jobs: Math.min(threads, scenarios.length * count),
    files,
    reportMode: report === false ? null : report === undefined ? 'violations' : 'one',
    printsResults: printed !== undefined,
  };
}

/** Writes the arguments as a command line, without the options that change no result. */
function commandOf({
  scenarios,
  app,
  machine,
  command,
  test,
  seed,
  runs,
  set,
  world,
  toxiproxy,
  replica,
}: RunArguments): string {
  const options = Object.entries({
    app,
    machine,
    command,
    test,
    seed,
    runs,
    set,
    world,
    toxiproxy,
    replica,
  }).flatMap(([name, values]) => [values ?? []].flat().flatMap((value) => [`--${name}`, value]));
  return ['kontiki run', ...[...scenarios, ...options].map(quote)].join(' ');
}

/**
 * Whether an output would replace a YAML file that is not an earlier result. In `--json scenarios/*.yaml`, the
 * option takes the first scenario as its value.
 */
function isScenarioFile(path: string, env: CliEnvironment): boolean {
  return /\.ya?ml$/i.test(path) && replacesInput(path, env, (text) => !/^\s*(<|\{\s*"version"|$)/.test(text));
}

function isOption(argument: string): boolean {
  return argument.startsWith('-') && argument !== '-';
}

function unknownOption(argument: string): string {
  const name = argument.split('=')[0] ?? argument;
  return `found the unknown option ${name}, expected one of ${OPTIONS.join(', ')}${spellingHint(name, OPTIONS)}`;
}
