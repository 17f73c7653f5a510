// The entry point of `npm run campaign comparison`. docs/internals/comparing-releases.md describes it.
import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import type { CliEnvironment } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { integerOption } from '../../cli/option-values.ts';
import { tuneV8ForShortRuns } from '../../lab/support/short-runs.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { builtRelease, noHistory, previousRelease } from '../releases.ts';
import { refuseInput, runTool } from '../tool.ts';
import { type Build, loadBuild } from './build.ts';
import { type Comparison, compare } from './compare.ts';
import { drawWorkload } from './draw.ts';
import { describeFigures, describeSlowerGroups, isNewCollapse } from './figures.ts';
import { fixedWorkloads, gateSeeds } from './gate.ts';
import { describeWorkload, type Workload } from './workload.ts';

const definition = {
  name: 'campaign comparison',
  description:
    'Run ordinary workloads in virtual time on this build and on the previous release, and report where it does worse.',
  parameters: {
    '--seed <n>': {
      help: 'the seed of the first workload; the others follow it',
      default: process.env.KONTIKI_SEED ?? '1',
    },
    '--runs <n>': { help: 'the number of workloads, at a few seconds each', default: '1000' },
    '--gate': "run the gate's fixed workloads and seeds, instead of those of --seed and --runs",
  },
  help: `
Exit codes:
  0  no difference blocks a release
  1  a workload collapses, and does not under the previous release; with --gate, it does worse in any way
  2  invalid input, or the repository lacks that release
  3  the lab itself failed`,
} as const satisfies CommandDefinition;

/** A workload that is to be compared, with the heading of its report. */
interface Trial {
  readonly heading: string;
  /** Whether the figures are printed even if the workload does no worse. */
  readonly showsFigures: boolean;
  workload(): Workload;
}

const RUNS_PER_PROGRESS_LINE = 50;

await runTool(definition, main);

async function main(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const firstSeed = integerOption('--seed', args.seed, 0, 2 ** 40, problems);
  const runs = integerOption('--runs', args.runs, 1, 1_000_000, problems);
  if (problems.length > 0) return refuseInput(env, definition, problems);
  const folder = await builtRelease(previousRelease);
  if (folder === null) return refuseInput(env, definition, [noHistory]);
  const [build, previous] = [await loadBuild(packageFolder), await loadBuild(folder)];
  tuneV8ForShortRuns();
  // Most of a surge's cost would be the stacks of its errors.
  Error.stackTraceLimit = 0;
  const trials = args.gate
    ? gateTrials()
    : Array.from({ length: runs }, (_, at) => drawnTrial(firstSeed + at, runs === 1));
  const { worse, collapsed } = await compareAll(trials, build, previous, env);
  return (args.gate ? worse : collapsed) === 0 ? exitCode.ok : exitCode.violation;
}

function gateTrials(): Trial[] {
  const fixed = Object.entries(fixedWorkloads).map(([heading, workload]) => ({
    heading,
    showsFigures: true,
    workload: () => workload,
  }));
  return [...fixed, ...gateSeeds.map((seed) => drawnTrial(seed, false))];
}

function drawnTrial(seed: number, showsFigures: boolean): Trial {
  return { heading: `--seed ${seed} --runs 1`, showsFigures, workload: () => drawWorkload(seed) };
}

async function compareAll(
  trials: readonly Trial[],
  build: Build,
  previous: Build,
  env: CliEnvironment,
): Promise<{ readonly worse: number; readonly collapsed: number }> {
  let [worse, collapsed] = [0, 0];
  const runs = trials.length;
  for (const [at, trial] of trials.entries()) {
    const workload = trial.workload();
    const comparison = await compare(workload, build, previous);
    worse += Number(comparison.regressions.length > 0);
    collapsed += Number(hasCollapsed(workload, comparison));
    const lines = reportOf(workload, comparison, trial.showsFigures);
    if (lines.length > 0) env.print(`${trial.heading}\n  ${lines.join('\n  ')}\n`);
    const done = at + 1;
    if (done % RUNS_PER_PROGRESS_LINE === 0 && done < runs) env.printError(`${done} of ${runs} workloads\n`);
  }
  env.print(
    `${worse} of ${runs} workloads did worse than under ${previousRelease}, and ${collapsed} collapsed\n`,
  );
  return { worse, collapsed };
}

/** Only a difference is repeated, and so known to be no accident. */
function hasCollapsed(workload: Workload, { regressions, runs }: Comparison): boolean {
  return regressions.length > 0 && isNewCollapse(workload, runs);
}

function reportOf(workload: Workload, comparison: Comparison, showsFigures: boolean): string[] {
  const { regressions, runs } = comparison;
  const slower = describeSlowerGroups(runs).map((line) => `slower ${line}`);
  if (regressions.length === 0 && !showsFigures) return slower;
  const worse = regressions.map((line) => `WORSE ${line}`);
  if (hasCollapsed(workload, comparison)) worse.push('COLLAPSE: most applied commands reached no caller');
  return [...describeWorkload(workload), ...describeFigures(workload, runs), ...slower, ...worse];
}
