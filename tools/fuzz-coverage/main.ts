import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import { type CliEnvironment, interruptible } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { formatReach, formatRuns } from '../../cli/lab/fuzzing/fuzz-output.ts';
import { integerOption, invalidOption, JOBS_MAX, SEED_MAX } from '../../cli/option-values.ts';
import { ProgressLine } from '../../cli/progress-line.ts';
import { runCampaign } from '../../lab/kontiki-tests/fuzz/campaign.ts';
import { formatCount, formatCounted } from '../../src/tooling/quantities.ts';
import { readBuiltFiles } from '../built-files.ts';
import { refuseInput, runTool } from '../tool.ts';
import { coveredPool } from './covered-pool.ts';
import { fileCoverage, filesUnder, folderTable, leastCoveredFiles } from './line-coverage.ts';

const definition = {
  name: 'fuzz:coverage',
  description: 'Measure which lines of src the fuzzer executes, and which situations it reaches.',
  parameters: {
    '[paths...]': 'list the unreached lines of the files whose paths start like this, such as src/host',
    '--runs <n>': { help: 'number of fuzzer runs', default: '1000' },
    '--seed <n>': { help: 'seed of the campaign, as in `kontiki fuzz`', default: '1' },
    '--jobs <n>': 'number of threads (default: one per core); does not affect the result',
    '--files <n>': 'list the unreached lines of the n files that have the most',
  },
  help: `
Ctrl-C stops fuzzing and reports the coverage so far.

Exit codes:
  0    every folder meets its threshold, and every situation was reached
  1    a folder is below its threshold, a situation was not reached, or a run found a violation
  2    invalid input
  3    the lab itself failed
  130  interrupted`,
} as const satisfies CommandDefinition;

await runTool(definition, measureCoverage);

async function measureCoverage(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const runsMax = integerOption('--runs', args.runs, 1, 1_000_000_000, problems);
  const seed = integerOption('--seed', args.seed, 0, SEED_MAX, problems);
  const jobs = integerOption(
    '--jobs',
    args.jobs ?? String(Math.min(env.cores, JOBS_MAX)),
    1,
    JOBS_MAX,
    problems,
  );
  const listed = args.files ?? (args.paths.length === 0 ? '0' : '10000');
  const listedMax = integerOption('--files', listed, 0, 10_000, problems);
  const built = problems.length > 0 ? [] : readBuiltFiles();
  for (const path of built.length === 0 ? [] : args.paths) {
    if (filesUnder(built, [path]).length === 0)
      problems.push(invalidOption('paths', path, 'a file or folder in src, such as src/host'));
  }
  if (problems.length > 0) return refuseInput(env, definition, problems);

  const pool = coveredPool(jobs);
  return interruptible(env, async (signal) => {
    const progressLine = new ProgressLine(env);
    progressLine.begin(`measuring the coverage of ${formatCounted(runsMax, 'run')}, seed ${seed}`);
    const progress = await runCampaign({
      pool,
      seed,
      runsMax,
      shouldStop: () => signal.aborted,
      onRound: (now) => progressLine.update(() => `${formatCount(now.runs)} of ${formatCount(runsMax)} runs`),
    });
    const { runs, findings, situations } = progress;
    const threads = await pool.takeCoverage();
    progressLine.clear();
    const files = built.map((file) => fileCoverage(file, threads));
    const { text, isMet } = folderTable(files);
    env.print(leastCoveredFiles(filesUnder(files, args.paths.length === 0 ? [''] : args.paths), listedMax));
    env.print(`\nline coverage of ${formatCounted(runs, 'run')}, seed ${seed}\n${text}`);
    env.print(`\n${formatRuns(runs, progress.inconclusive)}; ${formatReach(progress, true)}`);
    const unreached = [...situations].filter(([, times]) => times === 0);
    for (const [name] of unreached) env.print(`NOT REACHED ${name}\n`);
    for (const [kind, { afterRuns }] of findings) {
      env.print(
        `VIOLATION ${kind}\n  to shrink it: kontiki fuzz --seed ${seed} --runs ${afterRuns} --time 1440m\n`,
      );
    }
    if (signal.aborted) return exitCode.interrupted;
    return isMet && findings.size + unreached.length === 0 ? exitCode.ok : exitCode.violation;
  }).finally(() => pool.close());
}
