import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import type { RecordedRun } from '../../../lab/reports/report/page/page.ts';
import { nameOf, replayCommand } from '../../../lab/reports/report/replay.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { WorkerThreads } from '../../../lab/support/worker-threads.ts';
import { originOf } from '../../../lab/worlds/world/results/run-result.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { programUrl } from '../../../src/platform/system/node-bundle.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { SandboxUnavailable } from '../../../src/tooling/sandbox-unavailable.ts';
import { type CliEnvironment, interruptible, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { ProgressLine } from '../../progress-line.ts';
import { type MeasuringRunner, measuring } from './comparing/measured-run.ts';
import { Tally } from './comparing/tally.ts';
import { exitCodeOf } from './exit-code-of-runs.ts';
import { comparedRows, formatRuns, formatSummary, formatTable, isComparison } from './run-output.ts';
import { RunRecorder, runsToReport } from './run-recorder.ts';
import { type RunArguments, type RunRequest, readRunRequest, subjectsIn } from './run-request.ts';
import type { runInThread } from './run-thread.ts';
import { type FinishedRun, plannedRun, runsInOrder } from './runs-in-order.ts';
import { reportViolations } from './violation-reports.ts';
import { type ChosenWorld, chooseWorld, type Runner } from './world.ts';

const THREAD_SCRIPT = programUrl(new URL('./run-thread.js', import.meta.url));

type MeasuringWorld = Omit<ChosenWorld, 'runner'> & { readonly runner: MeasuringRunner };

/**
 * `kontiki run`: runs every scenario with every seed, prints whether each scenario passed, and returns the
 * exit code.
 */
export async function runCommand(args: RunArguments, env: CliEnvironment, runner: Runner): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readRunRequest(args, env, problems);
  const world =
    subjectsIn(args).length === 0
      ? await chooseWorld(args, runner, problems)
      : await (await import('./subjects.ts')).chooseSubject(args, problems);
  if (request !== null && world !== null)
    problems.push(...new Set(request.scenarios.flatMap(world.mismatches)));
  if (request === null || world === null || problems.length > 0) {
    for (const file of request?.files ?? []) file.abandon();
    return refuse(env, 'run', problems);
  }
  const threads =
    request.jobs === 1 ? null : new WorkerThreads<typeof runInThread>(THREAD_SCRIPT, request.jobs);
  try {
    const recorder = request.reportMode === null ? null : new RunRecorder(world, request.reportMode);
    const runner: MeasuringRunner =
      threads === null
        ? measuring(recorder?.runner ?? world.runner)
        : (scenario, { seed, onProgress }) => threads.run({ scenario, seed }, onProgress);
    return await interruptible(env, (signal) => runAll(request, env, { ...world, runner }, recorder, signal));
  } catch (error) {
    if (!(error instanceof InvalidOptions)) throw error;
    env.printError(
      `${error.problems.join('\n')}\nThe run was refused. See \`kontiki run --help\` for usage.\n`,
    );
    return exitCode.badInput;
  } finally {
    await world.cleanedUp?.();
    for (const file of request.files) file.abandon();
    await threads?.close();
  }
}

async function runAll(
  request: RunRequest,
  env: CliEnvironment,
  world: MeasuringWorld,
  recorder: RunRecorder | null,
  signal: AbortSignal,
): Promise<ExitCode> {
  const palette = style(env.colour && !request.printsResults);
  const printForUser = (text: string): void =>
    request.printsResults ? env.printError(text) : env.print(text);
  const progressLine = new ProgressLine(env);
  const tally = new Tally(request.scenarios, world.runsUserCode === true);
  const nextRun = runsInOrder(request, world, progressLine, env, signal);
  const printRuns = (scenario: Scenario): void => {
    const runs = tally.of(scenario);
    progressLine.clear();
    if (runs.results.length > 0 && !isComparison(request))
      printForUser(`${formatRuns(runs, request, palette)}\n`);
  };
  progressLine.begin(describeRequest(request));
  const stopped = await collectRuns(request, world, nextRun, tally, printRuns).finally(() =>
    progressLine.clear(),
  );
  const results = tally.inRunOrder;
  const table = formatTable(request, tally, palette);
  if (table !== '') printForUser(table);
  if (stopped === 'interrupted') return interrupted(request, tally, env);
  if (stopped !== null) {
    env.printError(`${stopped}\n`);
    return exitCode.labFailed;
  }
  if (request.scenarios.length > 1 && !request.hasVariants)
    printForUser(formatSummary(request, results, palette));
  const [chosen] = request.reportMode === 'one' ? runsToReport(results, 'one') : [];
  if (chosen !== undefined) progressLine.begin('recording a run for the HTML report');
  const recorded =
    chosen === undefined ? null : ((await recorder?.recordingOf(chosen, request.scenarios, signal)) ?? null);
  progressLine.clear();
  if (signal.aborted) return interrupted(request, tally, env);
  if (!writeResults(request, tally, env, recorded)) return exitCode.labFailed;
  if (request.reportMode === 'violations' && recorder !== null) {
    const context = { recorder, scenarios: request.scenarios, env, progressLine, signal };
    printForUser(await reportViolations(results, context, palette));
  }
  return exitCodeOf(results);
}

/**
 * Adds the runs to the tally as they finish. Returns null if all have finished, and otherwise the reason why they have not.
 *
 * @param onScenarioEnded - Called after a scenario's last run, or after the run at which the command stops.
 */
async function collectRuns(
  request: RunRequest,
  world: MeasuringWorld,
  nextRun: () => Promise<FinishedRun | null>,
  tally: Tally,
  onScenarioEnded: (scenario: Scenario) => void,
): Promise<string | null> {
  const { scenarios, seeds } = request;
  for (let position = 0; position < scenarios.length * seeds.length; position += 1) {
    const { scenario, seed } = plannedRun(request, position);
    const run = await nextRun().catch((error: unknown) => {
      // Some mistakes in the user's own program show only once it runs.
      if (error instanceof InvalidOptions && world.runsUserCode) throw error;
      return describeFailure(scenario, seed, error, world.options);
    });
    const hasStopped = run === null || typeof run === 'string';
    if (!hasStopped) tally.add(scenario, run);
    if (hasStopped || seed === seeds.at(-1)) onScenarioEnded(scenario);
    if (hasStopped) return run ?? 'interrupted';
  }
  return null;
}

function writeResults(
  request: RunRequest,
  tally: Tally,
  env: CliEnvironment,
  recorded: RecordedRun | null = null,
): boolean {
  const [results, compared] = [tally.results, comparedRows(request, tally)];
  const problems = request.files.flatMap(
    (file) => file.write(results, recorded, compared, request.command) ?? [],
  );
  for (const problem of problems) env.printError(`${problem}\n`);
  return problems.length === 0;
}

function describeFailure(
  scenario: Scenario,
  seed: number,
  error: unknown,
  options: readonly string[],
): string {
  const origin = originOf(scenario);
  const command = replayCommand({ ...origin, seed }, options);
  if (error instanceof SandboxUnavailable) {
    return `${nameOf(origin)} with seed ${seed} has no verdict: ${error.message}\nThen try again: ${command}`;
  }
  const details = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return (
    `The lab itself failed while running ${nameOf(origin)} with seed ${seed}, so there is no verdict:\n` +
    `${details}\nTo reproduce: ${command}`
  );
}

function describeRequest({ scenarios, seeds, hasVariants }: RunRequest): string {
  const what =
    scenarios.length > 1
      ? `${scenarios.length} ${hasVariants ? 'variants' : 'scenarios'}`
      : scenarios[0]?.name;
  const many = seeds.length > 1 ? `, ${formatCount(seeds.length)} seeds` : '';
  return `running ${what}, seed ${seeds[0]}${many}`;
}

function interrupted(request: RunRequest, tally: Tally, env: CliEnvironment): ExitCode {
  const { length } = tally.results;
  const all = request.scenarios.length * request.seeds.length;
  const kept = request.files.length > 0 && length > 0 && writeResults(request, tally, env);
  const writtenNote = kept ? ' Their results were written.' : '';
  env.printError(`Interrupted after ${length} of ${formatCounted(all, 'run')}.${writtenNote}\n`);
  return exitCode.interrupted;
}
