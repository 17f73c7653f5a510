import { formatAggregate, formatBriefly } from '../../../lab/report/aggregate.ts';
import type { RecordedRun } from '../../../lab/report/page/page.ts';
import { replayCommand } from '../../../lab/report/replay.ts';
import { type Style, style } from '../../../lab/report/style.ts';
import { formatVerdict, titleOf } from '../../../lab/report/terminal.ts';
import type { Scenario } from '../../../lab/scenario/scenario.ts';
import { WorkerThreads } from '../../../lab/worker-threads.ts';
import type { RunResult } from '../../../lab/world/results/run-result.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { programUrl } from '../../../src/platform/system/node-bundle.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { SandboxUnavailable } from '../../../src/tooling/sandbox-unavailable.ts';
import { type CliEnvironment, interruptible, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { ProgressLine } from '../../progress-line.ts';
import { exitCodeOf } from './exit-code-of-runs.ts';
import { RunRecorder, runsToReport } from './run-recorder.ts';
import { type RunArguments, type RunRequest, readRunRequest, subjectsIn } from './run-request.ts';
import type { runInThread } from './run-thread.ts';
import { type FinishedRun, runsInOrder } from './runs-in-order.ts';
import { reportViolations } from './violation-reports.ts';
import { type ChosenWorld, chooseWorld, type Runner } from './world.ts';

const THREAD_SCRIPT = programUrl(new URL('./run-thread.js', import.meta.url));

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
  if (request !== null && world !== null) problems.push(...request.scenarios.flatMap(world.mismatches));
  if (request === null || world === null || problems.length > 0) {
    for (const file of request?.files ?? []) file.abandon();
    return refuse(env, 'run', problems);
  }
  const threads =
    request.jobs === 1 ? null : new WorkerThreads<typeof runInThread>(THREAD_SCRIPT, request.jobs);
  try {
    const recorder = request.reportMode === null ? null : new RunRecorder(world, request.reportMode);
    const runner: Runner =
      threads === null
        ? (recorder?.runner ?? world.runner)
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
  world: ChosenWorld,
  recorder: RunRecorder | null,
  signal: AbortSignal,
): Promise<ExitCode> {
  const palette = style(env.colour && !request.printsResults);
  const printForUser = (text: string): void =>
    request.printsResults ? env.printError(text) : env.print(text);
  const progressLine = new ProgressLine(env);
  const results: RunResult[] = [];
  const nextRun = runsInOrder(request, world, progressLine, env, signal);
  progressLine.begin(describeRequest(request));
  for (const scenario of request.scenarios) {
    const finished = await finishedRuns(scenario, request.seeds, nextRun, world).finally(() =>
      progressLine.clear(),
    );
    results.push(...finished.runs.map(({ result }) => result));
    if (finished.runs.length > 0) printForUser(`${formatRuns(finished.runs, request, palette)}\n`);
    if (finished.stopped === 'interrupted') return interrupted(request, results, env);
    if (finished.stopped !== null) {
      env.printError(`${finished.stopped}\n`);
      return exitCode.labFailed;
    }
  }
  if (request.scenarios.length > 1) printForUser(formatSummary(request, results, palette));
  const [chosen] = request.reportMode === 'one' ? runsToReport(results, 'one') : [];
  if (chosen !== undefined) progressLine.begin('recording a run for the HTML report');
  const recorded =
    chosen === undefined ? null : ((await recorder?.recordingOf(chosen, request.scenarios, signal)) ?? null);
  progressLine.clear();
  if (signal.aborted) return interrupted(request, results, env);
  if (!writeResults(request, results, env, recorded)) return exitCode.labFailed;
  if (request.reportMode === 'violations' && recorder !== null) {
    const context = { recorder, scenarios: request.scenarios, env, progressLine, signal };
    printForUser(await reportViolations(results, context, palette));
  }
  return exitCodeOf(results);
}

/**
 * Collects the results of one scenario, seed by seed. `stopped` is null if all runs finished, and otherwise
 * the reason why they did not.
 */
async function finishedRuns(
  scenario: Scenario,
  seeds: readonly number[],
  nextRun: () => Promise<FinishedRun | null>,
  world: ChosenWorld,
): Promise<{ runs: FinishedRun[]; stopped: string | null }> {
  const finished: FinishedRun[] = [];
  for (const seed of seeds) {
    try {
      const run = await nextRun();
      if (run === null) return { runs: finished, stopped: 'interrupted' };
      finished.push(run);
    } catch (error) {
      // Some mistakes in the user's own program show only once it runs.
      if (error instanceof InvalidOptions && world.runsUserCode) throw error;
      return { runs: finished, stopped: describeFailure(scenario, seed, error, world) };
    }
  }
  return { runs: finished, stopped: null };
}

function writeResults(
  request: RunRequest,
  results: readonly RunResult[],
  env: CliEnvironment,
  recorded: RecordedRun | null = null,
): boolean {
  const problems = request.files.flatMap((file) => file.write(results, recorded) ?? []);
  for (const problem of problems) env.printError(`${problem}\n`);
  return problems.length === 0;
}

function describeFailure(scenario: Scenario, seed: number, error: unknown, world: ChosenWorld): string {
  const command = replayCommand({ file: scenario.file, seed }, world.options);
  if (error instanceof SandboxUnavailable) {
    return `${scenario.name} with seed ${seed} has no verdict: ${error.message}\nThen try again: ${command}`;
  }
  const details = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return (
    `The lab itself failed while running ${scenario.name} with seed ${seed}, so there is no verdict:\n` +
    `${details}\nTo reproduce: ${command}`
  );
}

function describeRequest({ scenarios, seeds }: RunRequest): string {
  const what = scenarios.length > 1 ? `${scenarios.length} scenarios` : scenarios[0]?.name;
  const many = seeds.length > 1 ? `, ${formatCount(seeds.length)} seeds` : '';
  return `running ${what}, seed ${seeds[0]}${many}`;
}

/** Formats the runs of one scenario. Among several scenarios, one that passed in full gets a single line. */
function formatRuns(runs: readonly FinishedRun[], { scenarios }: RunRequest, palette: Style): string {
  const results = runs.map(({ result }) => result);
  if (
    scenarios.length > 1 &&
    results.every(
      ({ verdict, notExpressed = [], notes = [], testOutput = [] }) =>
        verdict === 'passed' && notExpressed.length + notes.length + testOutput.length === 0,
    )
  )
    return formatBriefly(results, Math.max(...scenarios.map(({ name }) => name.length)), palette);
  const [only] = results;
  return only !== undefined && results.length === 1
    ? formatVerdict(only, palette)
    : formatAggregate(results, palette, elapsedMs(runs));
}

/**
 * Returns the wall time from the earliest start to the latest end of these runs. Runs of other scenarios may
 * overlap that period.
 */
function elapsedMs(runs: readonly FinishedRun[]): number {
  const ends = runs.map(({ endedAtMs }) => endedAtMs);
  const beginnings = runs.map(({ result, endedAtMs }) => endedAtMs - result.wallMs);
  return ends.reduce((a, b) => Math.max(a, b)) - beginnings.reduce((a, b) => Math.min(a, b));
}

function interrupted(request: RunRequest, results: readonly RunResult[], env: CliEnvironment): ExitCode {
  const all = request.scenarios.length * request.seeds.length;
  const kept = request.files.length > 0 && results.length > 0 && writeResults(request, results, env);
  const writtenNote = kept ? ' Their results were written.' : '';
  env.printError(`Interrupted after ${results.length} of ${formatCounted(all, 'run')}.${writtenNote}\n`);
  return exitCode.interrupted;
}

function formatSummary(request: RunRequest, results: readonly RunResult[], palette: Style): string {
  const having = (verdict: 'violated' | 'undecided'): readonly Scenario[] =>
    request.scenarios.filter(({ file }) =>
      results.some((result) => result.file === file && result.verdict === verdict),
    );
  const violated = having('violated');
  const undecided = having('undecided').filter((scenario) => !violated.includes(scenario));
  const worst = violated.length > 0 ? violated : undecided;
  const also = worst === undecided || undecided.length === 0 ? '' : `; undecided: ${namesOf(undecided)}`;
  const total = `${request.scenarios.length} scenarios`;
  return worst.length === 0
    ? `${titleOf(results, palette)}  all ${total}\n`
    : `${titleOf(results, palette)}  ${worst.length} of ${total}: ${namesOf(worst)}${also}\n`;
}

function namesOf(scenarios: readonly Scenario[]): string {
  return scenarios.map(({ name }) => name).join(', ');
}
