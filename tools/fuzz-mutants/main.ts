import { join } from 'node:path';
import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import { type CliEnvironment, untilInterrupted } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { integerOption, invalidOption, JOBS_MAX, SEED_MAX } from '../../cli/option-values.ts';
import { ProgressLine } from '../../cli/progress-line.ts';
import { buildDigest } from '../../lab/kontiki-tests/fuzz/build-digest.ts';
import { focusable } from '../../lab/kontiki-tests/fuzz/situations.ts';
import type { Feature } from '../../lab/scenarios/features/contract.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { formatCount, formatCounted } from '../../src/tooling/quantities.ts';
import { readBuiltFiles } from '../built-files.ts';
import { CONFORMANCE_SUITES, filesUnder } from '../fuzz-coverage/line-coverage.ts';
import { refuseInput, runTool } from '../tool.ts';
import { linesChangedSince, testsChangedSince } from './changed-lines.ts';
import { killByFuzzing, runnersIn } from './fuzz-stage.ts';
import { describeMutant, type GeneratedMutant, mutantsOf, sampleOf } from './generate.ts';
import { formatSummary, formatVerdict, Results, type Verdict } from './results.ts';
import { killByTests, readTestFiles, TEST_SCOPES } from './test-stage.ts';
import { vitestIn } from './vitest.ts';
import { Workspace } from './workspace.ts';

const definition = {
  name: 'fuzz:mutants',
  description: 'Measure how many mechanically generated mutants the fuzzer and the tests kill.',
  parameters: {
    '[paths...]':
      'mutate the files whose paths start like this (default: raft, node, host, client, definition, coordination, level, sqlite and service in src)',
    '--since <commit>': 'mutate only the lines that have changed since this commit, by default in all of src',
    '--sample <n>': { help: 'number of mutants to draw', default: '200' },
    '--seed <n>': { help: 'seed of the sample and of the fuzzer', default: '1' },
    '--runs <n>': {
      help: 'number of general fuzzer runs; the other fuzzers get a share in proportion',
      default: '300',
    },
    '--focus <feature>':
      'make all of those runs focus on one feature, such as service, and run no other fuzzer',
    '--tests <which>': {
      help: 'layers (the fast tests of the mutated layers), own (their slow tests too), all, related (only the files closest to the mutant, and with --since the changed fast tests of its layer) or none',
      default: 'layers',
    },
    '--jobs <n>': 'number of fuzzer processes and test workers (default: one per core)',
    '--results <dir>': 'directory for the verdicts (default: .kontiki/mutants/<build>-<seed>)',
    '--list': 'print the sample and the saved verdicts, and run nothing',
  },
  help: `
Each kill is saved at once. The same command then tests only the remaining mutants.

Exit codes:
  0    every mutant has a verdict; survivors must be classified by reading them
  2    invalid input
  3    the lab itself failed
  130  interrupted`,
} as const satisfies CommandDefinition;

const DEFAULT_PATHS = [
  'raft',
  'node',
  'host',
  'client',
  'definition',
  'coordination',
  'level',
  'sqlite',
  'service',
].map((layer) => `src/${layer}/`);

await runTool(definition, measureMutants);

async function measureMutants(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const size = integerOption('--sample', args.sample, 1, 1_000_000, problems);
  const seed = integerOption('--seed', args.seed, 0, SEED_MAX, problems);
  const runs = integerOption('--runs', args.runs, 1, 100_000, problems);
  const jobs = integerOption(
    '--jobs',
    args.jobs ?? String(Math.min(env.cores, JOBS_MAX)),
    1,
    JOBS_MAX,
    problems,
  );
  const scope = TEST_SCOPES.find((one) => one === args.tests);
  if (scope === undefined && args.tests !== 'none')
    problems.push(invalidOption('--tests', args.tests, 'layers, own, all, related or none'));
  const focus = focusNamed(args.focus, problems);
  if (problems.length > 0) return refuseInput(env, definition, problems);

  const all = candidatesOf(args, problems);
  const sample = sampleOf(all, size, seed);
  const build = buildDigest();
  const folder = args.results ?? join('.kontiki', 'mutants', `${build}-${seed}`);
  const results = new Results(
    folder,
    `build ${build}, --seed ${seed} --runs ${runs}${focus ? ` --focus ${focus.name}` : ''}`,
    env,
  );
  const verdicts = results.read(sample, problems);
  if (args.list !== true && problems.length === 0) results.prepare(problems);
  if (problems.length > 0) return refuseInput(env, definition, problems);

  env.print(
    `${formatCount(sample.length)} of ${formatCounted(all.length, 'mutant')}, seed ${seed}; verdicts in ${folder}\n`,
  );
  let code: ExitCode = exitCode.ok;
  if (args.list === true) {
    for (const mutant of sample) {
      const verdict = verdicts.get(mutant);
      env.print(
        verdict === undefined ? `untested  ${describeMutant(mutant)}\n` : formatVerdict(mutant, verdict),
      );
    }
  } else {
    code = await untilInterrupted(env, async (signal) => {
      const progressLine = new ProgressLine(env);
      const print = (text: string): void => {
        progressLine.clear();
        env.print(text);
      };
      const onVerdict = (mutant: GeneratedMutant, verdict: Verdict): void => {
        signal.throwIfAborted();
        results.write(mutant, verdict);
        verdicts.set(mutant, verdict);
        if (verdict.killedBy !== null) print(formatVerdict(mutant, verdict));
      };
      const stage = {
        jobs,
        onVerdict,
        onProgress: (text: string) => progressLine.update(() => text),
        onIgnored: (what: string) => print(`ignored, because it fails without a mutant: ${what}\n`),
      };
      const workspace = new Workspace(packageFolder, sample);
      const runners = runnersIn(workspace.folder, signal);
      try {
        progressLine.begin('starting');
        const unfuzzed = sample.filter((mutant) => !verdicts.has(mutant));
        const shares = { runs, focusRuns: Math.round(runs / 30), coreRuns: 10 * runs };
        if (unfuzzed.length > 0)
          await killByFuzzing(unfuzzed, { ...stage, ...shares, seed, focus, run: runners.run });
        runners.close();
        const survivors = (): GeneratedMutant[] =>
          sample.filter((mutant) => verdicts.get(mutant)?.killedBy === null);
        const survived = (mutant: GeneratedMutant): string[] => verdicts.get(mutant)?.survived ?? [];
        const tests = {
          ...stage,
          runTests: vitestIn(workspace.folder, signal),
          changed:
            args.since === undefined ? new Set<string>() : testsChangedSince(args.since, packageFolder),
          survived,
          onSurvived: (mutant: GeneratedMutant, batch: string) =>
            onVerdict(mutant, {
              killedBy: null,
              detail: verdicts.get(mutant)?.detail ?? '',
              survived: [...survived(mutant), batch],
            }),
        };
        if (scope !== undefined)
          await killByTests(survivors(), { ...tests, files: readTestFiles(workspace.folder), scope });
        return exitCode.ok;
      } finally {
        progressLine.clear();
        runners.close();
        workspace.remove();
      }
    });
  }
  env.print(formatSummary(verdicts, sample.length));
  if (code === exitCode.interrupted) env.printError('Interrupted. Run the same command to resume.\n');
  return code;
}

function candidatesOf(
  { paths: given, since }: ArgumentsOf<typeof definition>,
  problems: string[],
): GeneratedMutant[] {
  const usual = since === undefined ? DEFAULT_PATHS : ['src/'];
  const paths = given.length === 0 ? usual : given;
  const all = filesUnder(readBuiltFiles(), paths)
    .filter(({ path }) => !CONFORMANCE_SUITES.test(path))
    .flatMap(mutantsOf);
  for (const path of paths.filter((one) => filesUnder(all, [one]).length === 0))
    problems.push(invalidOption('paths', path, 'a file or folder in src that has code to mutate'));
  if (since === undefined) return all;
  const changed = all.filter(linesChangedSince(since, packageFolder) ?? (() => false));
  if (changed.length === 0)
    problems.push(
      invalidOption('--since', since, 'a commit of this repository, after which that code has changed'),
    );
  return changed;
}

function focusNamed(name: string | undefined, problems: string[]): Feature | undefined {
  const feature = focusable.find((one) => one.name === name);
  if (name !== undefined && feature === undefined)
    problems.push(invalidOption('--focus', name, `one of ${focusable.map((one) => one.name).join(', ')}`));
  return feature;
}
