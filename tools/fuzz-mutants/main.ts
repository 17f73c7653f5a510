import { join } from 'node:path';
import type { ArgumentsOf, CommandDefinition } from '../../lab/cli/command.ts';
import { type CliEnvironment, untilInterrupted } from '../../lab/cli/environment.ts';
import { type ExitCode, exitCode } from '../../lab/cli/exit-code.ts';
import { shardOption } from '../../lab/cli/fuzzing/fuzz-request.ts';
import { integerOption, invalidOption, JOBS_MAX, SEED_MAX } from '../../lab/cli/option-values.ts';
import { ProgressLine } from '../../lab/cli/progress-line.ts';
import { buildDigest } from '../../lab/fuzz/build-digest.ts';
import { packageFolder } from '../../lab/package.ts';
import { formatCount, formatCounted } from '../../lab/report/quantities.ts';
import { readBuiltFiles } from '../built-files.ts';
import { coveredPool } from '../fuzz-coverage/covered-pool.ts';
import { filesUnder } from '../fuzz-coverage/line-coverage.ts';
import { refuseInput, runTool } from '../tool.ts';
import { fuzzBaseline, killByFuzzing } from './fuzz-stage.ts';
import { describeMutant, type GeneratedMutant, mutantsOf, sampleOf } from './generate.ts';
import { formatSummary, formatVerdict, Results, type Verdict } from './results.ts';
import { batchesFor, killByTests, readTestFiles } from './test-stage.ts';
import { vitestIn } from './vitest.ts';
import { Workspace } from './workspace.ts';

const definition = {
  name: 'fuzz:mutants',
  description: 'Measure how many mechanically generated mutants the fuzzer and the tests kill.',
  parameters: {
    '[paths...]':
      'mutate the files whose paths start like this (default: src/raft, src/node, src/host and src/client)',
    '--sample <n>': { help: 'number of mutants to draw', default: '200' },
    '--seed <n>': { help: 'seed of the sample and of the fuzzer', default: '1' },
    '--runs <n>': { help: 'number of fuzzer runs that a mutant must survive', default: '1000' },
    '--tests <which>': {
      help: "all, related (only the tests of the mutant's layer) or none",
      default: 'all',
    },
    '--shard <i/n>': 'test part i of a sample split across n machines, such as 1/4',
    '--jobs <n>': 'number of fuzzer threads and test workers (default: one per core)',
    '--results <dir>': 'directory for the verdicts (default: .kontiki/mutants/<build>-<seed>)',
    '--list': 'print the sample and the saved verdicts, and run nothing',
  },
  help: `
Each verdict is saved at once. After Ctrl-C, the same command resumes.

Exit codes:
  0    every mutant has a verdict; survivors must be classified by reading them
  2    invalid input
  3    the lab itself failed
  130  interrupted`,
} as const satisfies CommandDefinition;

const DEFAULT_PATHS = ['src/raft/', 'src/node/', 'src/host/', 'src/client/'];
/** How many of the batches from `batchesFor` each value of `--tests` runs. */
const TEST_BATCHES = new Map([
  ['all', 4],
  ['related', 3],
  ['none', 0],
]);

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
  const shard = shardOption(args.shard, problems);
  const testBatches = TEST_BATCHES.get(args.tests);
  if (testBatches === undefined) problems.push(invalidOption('--tests', args.tests, 'all, related or none'));
  if (testBatches === undefined || problems.length > 0) return refuseInput(env, definition, problems);

  const paths = args.paths.length === 0 ? DEFAULT_PATHS : args.paths;
  const all = filesUnder(readBuiltFiles(), paths).flatMap(mutantsOf);
  for (const path of paths.filter((one) => filesUnder(all, [one]).length === 0))
    problems.push(invalidOption('paths', path, 'a file or folder in src that has code to mutate'));
  const sample = sampleOf(all, size, seed);
  const build = buildDigest();
  const folder = args.results ?? join('.kontiki', 'mutants', `${build}-${seed}`);
  const results = new Results(
    folder,
    `build ${build}, --seed ${seed} --runs ${runs} --tests ${args.tests}`,
    env,
  );
  const verdicts = results.read(sample, problems);
  if (args.list !== true && problems.length === 0) results.prepare(problems);
  if (problems.length > 0) return refuseInput(env, definition, problems);

  env.print(
    `${formatCount(sample.length)} of ${formatCounted(all.length, 'mutant')}, seed ${seed}; verdicts in ${folder}\n`,
  );
  const own = sample.filter((_, at) => at % shard.of === shard.part - 1);
  const waiting = own.filter((mutant) => !verdicts.has(mutant));
  let code: ExitCode = exitCode.ok;
  if (args.list === true) {
    for (const mutant of own) {
      const verdict = verdicts.get(mutant);
      env.print(
        verdict === undefined ? `untested  ${describeMutant(mutant)}\n` : formatVerdict(mutant, verdict),
      );
    }
  } else if (waiting.length > 0) {
    const onVerdict = (mutant: GeneratedMutant, verdict: Verdict): void => {
      results.write(mutant, verdict);
      verdicts.set(mutant, verdict);
      env.print(formatVerdict(mutant, verdict));
    };
    code = await untilInterrupted(env, async (signal) => {
      await testMutants(waiting, { seed, runs, jobs, testBatches, signal, onVerdict }, env);
      return exitCode.ok;
    });
  }
  env.print(formatSummary(verdicts, sample.length));
  if (code === exitCode.interrupted) env.printError('Interrupted. Run the same command to resume.\n');
  return code;
}

interface Plan {
  readonly seed: number;
  readonly runs: number;
  readonly jobs: number;
  readonly testBatches: number;
  readonly signal: AbortSignal;
  readonly onVerdict: (mutant: GeneratedMutant, verdict: Verdict) => void;
}

/** Tests one mutant after another. Throws once the signal is aborted, without a verdict on the current one. */
async function testMutants(
  mutants: readonly GeneratedMutant[],
  plan: Plan,
  env: CliEnvironment,
): Promise<void> {
  const { seed, runs, jobs, signal } = plan;
  const progressLine = new ProgressLine(env);
  const unreliable = new Set<string>();
  const workspace = new Workspace(packageFolder);
  try {
    progressLine.begin('fuzzing the unmodified code');
    const pool = coveredPool(1);
    const onProgress = (done: number): void =>
      progressLine.update(
        () => `fuzzing the unmodified code: ${formatCount(done)} of ${formatCount(runs)} runs`,
      );
    const baseline = await fuzzBaseline(mutants, { pool, seed, runs, signal, onProgress }).finally(() =>
      pool.close(),
    );
    progressLine.clear();
    for (const kind of baseline.violations)
      env.print(`ignoring the runs in which the unmodified code fails: ${kind}\n`);
    const testFiles = readTestFiles(workspace.folder);
    const vitest = vitestIn(workspace.folder, jobs, signal);
    for (const [at, mutant] of mutants.entries()) {
      signal.throwIfAborted();
      const show = (activity: string): void =>
        progressLine.begin(`mutant ${at + 1} of ${mutants.length}: ${activity}`);
      const requests = baseline.reaching.get(mutant) ?? [];
      if (requests.length > 0) show(`up to ${formatCounted(requests.length, 'fuzzer run')}`);
      const failure = await workspace.withMutant(mutant, () =>
        killByFuzzing(workspace.folder, requests, jobs, signal),
      );
      const runTests: typeof vitest = (files) => {
        show(files.length === 1 ? files.join() : `${files.length} test files`);
        return vitest(files);
      };
      const batches = failure === null ? batchesFor(mutant.path, testFiles).slice(0, plan.testBatches) : [];
      const killer = await killByTests(mutant, batches, { workspace, runTests, unreliable });
      signal.throwIfAborted();
      progressLine.clear();
      const reach = `${formatCount(requests.length)} of ${formatCounted(runs, 'fuzzer run')} reached it`;
      if (failure !== null) plan.onVerdict(mutant, { killedBy: 'fuzzer', detail: failure });
      else if (killer !== null) plan.onVerdict(mutant, { killedBy: 'tests', detail: `${killer}; ${reach}` });
      else plan.onVerdict(mutant, { killedBy: null, detail: reach });
    }
  } finally {
    progressLine.clear();
    for (const file of unreliable) env.print(`ignored a test file that fails without a mutant: ${file}\n`);
    workspace.remove();
  }
}
