import { formatAggregate } from '../report/aggregate.ts';
import type { DrawnRun } from '../report/page.ts';
import { formatCount } from '../report/quantities.ts';
import { replayCommand } from '../report/replay.ts';
import type { RunResult } from '../report/run-result.ts';
import { type Style, style } from '../report/style.ts';
import { formatVerdict, titleOf } from '../report/terminal.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { PlaceRefused } from '../world/processes/place-refused.ts';
import { codeOf } from './code-of-results.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { LiveLine } from './live-line.ts';
import type { Machine } from './machine.ts';
import { chosenOf, RunDrawing } from './run-drawing.ts';
import { type RunArguments, type RunRequest, readRunRequest } from './run-request.ts';
import { RunThreads } from './run-threads.ts';
import type { ChosenWorld, Runner } from './runner.ts';
import { type FinishedRun, RunsInOrder } from './runs-in-order.ts';
import { reportViolations } from './violation-reports.ts';
import { chooseWorld } from './world.ts';

/**
 * `kontiki run`: runs every scenario with every seed, prints a verdict per scenario, and returns the exit
 * code.
 */
export async function runCommand(written: RunArguments, machine: Machine, runner: Runner): Promise<ExitCode> {
  const read = readRunRequest(written, machine);
  const world = await chooseWorld(written, runner);
  const misfits = read.ok && world.ok ? read.request.scenarios.flatMap(world.misfits) : [];
  if (!read.ok || !world.ok || misfits.length > 0) {
    if (read.ok) for (const file of read.request.files) file.abandon();
    const mistakes = [...[read, world].flatMap((part) => (part.ok ? [] : part.mistakes)), ...misfits];
    machine.complain(`${mistakes.join('\n')}\nNothing was run. See \`kontiki run --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const { request } = read;
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  const threads = request.jobs === 1 ? null : new RunThreads(request.jobs);
  try {
    const drawing = request.draws === null ? null : new RunDrawing(world, request.draws);
    const runner = threads?.run ?? drawing?.runner ?? world.runner;
    return await runAll(request, machine, { world: { ...world, runner }, drawing }, interrupt.signal);
  } finally {
    stopListening();
    for (const file of request.files) file.abandon();
    await threads?.close();
  }
}

async function runAll(
  request: RunRequest,
  machine: Machine,
  { world, drawing }: { world: ChosenWorld; drawing: RunDrawing | null },
  signal: AbortSignal,
): Promise<ExitCode> {
  const palette = style(machine.colour && !request.printsResults);
  const say = (text: string): void => (request.printsResults ? machine.complain(text) : machine.print(text));
  const live = new LiveLine(machine);
  const results: RunResult[] = [];
  const runs = new RunsInOrder(request, { world, live, machine }, signal);
  for (const scenario of request.scenarios) {
    const finished = await finishedRuns(scenario, request.seeds, { runs, live, world });
    live.clear();
    results.push(...finished.runs.map(({ result }) => result));
    if (finished.runs.length > 0) say(`${formatRuns(finished.runs, palette)}\n`);
    if (finished.stopped === 'interrupted') return interrupted(request, results, machine);
    if (finished.stopped !== null) {
      machine.complain(`${finished.stopped}\n`);
      return exitCode.labFailed;
    }
  }
  if (request.scenarios.length > 1) say(formatSummary(request, results, palette));
  const [chosen] = request.draws === 'one' ? chosenOf(results, 'one') : [];
  if (chosen !== undefined) live.begin('recording a run for the HTML report');
  const drawn =
    chosen === undefined ? null : ((await drawing?.of(chosen, request.scenarios, signal)) ?? null);
  live.clear();
  if (signal.aborted) return interrupted(request, results, machine);
  if (!writeResults(request, results, machine, drawn)) return exitCode.labFailed;
  if (request.draws === 'violations' && drawing !== null) {
    const surroundings = { drawing, scenarios: request.scenarios, machine, live, signal };
    say(await reportViolations(results, surroundings, palette));
  }
  return codeOf(results);
}

/**
 * Collects the results of one scenario, seed by seed. `stopped` is null if all runs finished, and otherwise
 * the reason why they did not.
 */
async function finishedRuns(
  scenario: Scenario,
  seeds: readonly number[],
  { runs, live, world }: { runs: RunsInOrder; live: LiveLine; world: ChosenWorld },
): Promise<{ runs: FinishedRun[]; stopped: string | null }> {
  const finished: FinishedRun[] = [];
  const many = seeds.length > 1 ? `, ${formatCount(seeds.length)} seeds` : '';
  live.begin(`running ${scenario.name}, seed ${seeds[0]}${many}`);
  for (const seed of seeds) {
    try {
      const run = await runs.next();
      if (run === null) return { runs: finished, stopped: 'interrupted' };
      finished.push(run);
    } catch (error) {
      return { runs: finished, stopped: describeFailure(scenario, seed, error, world) };
    }
  }
  return { runs: finished, stopped: null };
}

function writeResults(
  request: RunRequest,
  results: readonly RunResult[],
  machine: Machine,
  drawn: DrawnRun | null = null,
): boolean {
  const mistakes = request.files.flatMap((file) => file.write(results, drawn) ?? []);
  for (const mistake of mistakes) machine.complain(`${mistake}\n`);
  return mistakes.length === 0;
}

function describeFailure(scenario: Scenario, seed: number, error: unknown, world: ChosenWorld): string {
  const again = replayCommand({ file: scenario.file, seed }, world.options);
  if (error instanceof PlaceRefused) {
    return `${scenario.name} with seed ${seed} has no verdict: ${error.message}\nThen try again: ${again}`;
  }
  const account = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return (
    `The lab itself failed while running ${scenario.name} with seed ${seed}, so there is no verdict:\n` +
    `${account}\nTo reproduce: ${again}`
  );
}

function formatRuns(runs: readonly FinishedRun[], palette: Style): string {
  const results = runs.map(({ result }) => result);
  const [only] = results;
  return only !== undefined && results.length === 1
    ? formatVerdict(only, palette)
    : formatAggregate(results, palette, spanOf(runs));
}

/**
 * Returns the wall time from the earliest start to the latest end of these runs. Runs of other scenarios may
 * overlap that period.
 */
function spanOf(runs: readonly FinishedRun[]): number {
  const ends = runs.map(({ endedAtMs }) => endedAtMs);
  const beginnings = runs.map(({ result, endedAtMs }) => endedAtMs - result.wallMs);
  return ends.reduce((a, b) => Math.max(a, b)) - beginnings.reduce((a, b) => Math.min(a, b));
}

function interrupted(request: RunRequest, results: readonly RunResult[], machine: Machine): ExitCode {
  const all = request.scenarios.length * request.seeds.length;
  const kept = request.files.length > 0 && results.length > 0 && writeResults(request, results, machine);
  const told = kept ? ' Their results were written.' : '';
  machine.complain(`Interrupted after ${results.length} of ${all} runs.${told}\n`);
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
