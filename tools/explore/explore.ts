import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { scheduler } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { ArgumentsOf } from '../../cli/command.ts';
import { type CliEnvironment, FileRefused, interruptible } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { escapingEnvironment } from '../../cli/lab/escaping-environment.ts';
import { ProgressLine } from '../../cli/progress-line.ts';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import * as thisBuild from '../../lab/kontiki-tests/explore/index.ts';
import type { Scope } from '../../lab/kontiki-tests/explore/scope.ts';
import type { Counterexample, Search } from '../../lab/kontiki-tests/explore/search.ts';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';
import { plant } from '../../lab/kontiki-tests/zoo/plant.ts';
import { quote } from '../../lab/reports/report/replay.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { formatCount, formatCounted, formatWall } from '../../src/tooling/quantities.ts';
import { table } from '../../src/tooling/table.ts';
import { refuseInput } from '../tool.ts';
import { explore } from './definition.ts';
import { type ExploreRequest, exploreRequest } from './explore-request.ts';
import { isHeapNearlyFull } from './heap.ts';
import { describeProgress, describeResult, describeScope, row, type Stop } from './search-report.ts';

type Explorer = typeof thisBuild;

/** The number of states that are expanded between two checks of the limits and of Ctrl-C. */
const SLICE_STATES = 250;

/** `npm run explore`: checks every execution of small clusters. */
export async function exploreCommand(
  args: ArgumentsOf<typeof explore>,
  given: CliEnvironment,
): Promise<ExitCode> {
  // A trace is a file from elsewhere, and the output quotes it.
  const env = escapingEnvironment(given);
  const request = exploreRequest(args, env);
  if ('problems' in request) return refuseInput(env, explore, request.problems);
  if (args.list) {
    const describe = (scope: Scope): string =>
      describeScope(scope) +
      Object.keys(scope.milestones)
        .map((name) => row('milestone', name))
        .join('') +
      row('mutants', scope.mutants.join(', '));
    env.print(request.scopes.map(describe).join('\n'));
    return exitCode.ok;
  }
  if (request.replay !== null) return replayTrace(request.replay, request.mutant, env);
  return interruptible(env, async (signal) => {
    const run = { ...request, env, signal };
    if (args.zoo) return findMutants(run);
    const explorer = request.mutant === null ? thisBuild : await mutatedExplorer(request.mutant);
    if (request.random !== null) return exploreAtRandom(explorer, request.random, run);
    return exploreScopes(explorer, run);
  });
}

interface Run extends ExploreRequest {
  readonly env: CliEnvironment;
  readonly signal: AbortSignal;
}

/** Makes random runs with consecutive seeds until one fails, and shrinks that one. */
async function exploreAtRandom(
  explorer: Explorer,
  { seed, runs }: NonNullable<Run['random']>,
  run: Run,
): Promise<ExitCode> {
  const { env, signal, timeMs } = run;
  const progressLine = new ProgressLine(env);
  const startedAt = env.now();
  const mayGoOn = async (progress: string): Promise<boolean> => {
    progressLine.update(() => progress);
    await scheduler.yield();
    return !signal.aborted && env.now() - startedAt < timeMs;
  };
  let done = 0;
  for (; done < runs && (await mayGoOn(`run ${done + 1} of ${runs}`)); done += 1) {
    const random = new explorer.RandomRun(seed + done);
    const { failure, scope } = random;
    if (failure === null) continue;
    let steps: readonly string[] = random.steps;
    for (steps of explorer.shrink(scope, steps, failure.checker))
      if (!(await mayGoOn(`shrinking: ${steps.length} steps`))) break;
    progressLine.clear();
    env.print(
      `run ${done + 1} (--seed ${scope.seed}) violates ${failure.checker}; shrunk from ${random.steps.length} to ${formatCounted(steps.length, 'step')}:\n`,
    );
    saveCounterexample(explorer, scope, { ...failure, steps }, run);
    return exitCode.violation;
  }
  progressLine.clear();
  env.print(
    `no violation in ${formatCount(done)} of ${formatCounted(runs, 'run')} from --seed ${seed}, ${formatWall(env.now() - startedAt)}\n`,
  );
  if (signal.aborted) return exitCode.interrupted;
  return done < runs ? exitCode.unfinished : exitCode.ok;
}

async function exploreScopes(explorer: Explorer, run: Run): Promise<ExitCode> {
  const { env, signal, scopes } = run;
  const [failed, unfinished]: [string[], string[]] = [[], []];
  for (const scope of scopes) {
    const verdict = await exploreScope(explorer, scope, run);
    if (verdict === 'failed') failed.push(scope.name);
    if (verdict === 'unfinished') unfinished.push(scope.name);
    if (signal.aborted) return exitCode.interrupted;
    env.print('\n');
  }
  const passed = scopes.length - failed.length - unfinished.length;
  const list = (label: string, names: readonly string[]): string =>
    names.length === 0 ? '' : `; ${label}: ${names.join(', ')}`;
  env.print(
    `${passed} of ${formatCounted(scopes.length, 'scope')} passed${list('failed', failed)}${list('unfinished', unfinished)}\n`,
  );
  if (failed.length > 0) return exitCode.violation;
  return unfinished.length > 0 ? exitCode.unfinished : exitCode.ok;
}

async function exploreScope(
  explorer: Explorer,
  scope: Scope,
  run: Run,
): Promise<'passed' | 'failed' | 'unfinished'> {
  const { env } = run;
  env.print(describeScope(scope));
  const startedAt = env.now();
  const { search, stop } = await searchScope(explorer, scope, run);
  env.print(describeResult(search, stop, env.now() - startedAt));
  if (search.counterexample !== null) saveCounterexample(explorer, scope, search.counterexample, run);
  if (stop !== null) return 'unfinished';
  return search.counterexample !== null || search.missed.length > 0 ? 'failed' : 'passed';
}

async function searchScope(
  explorer: Explorer,
  scope: Scope,
  { env, signal, timeMs, statesMax }: Run,
): Promise<{ readonly search: Search; readonly stop: Stop | null }> {
  const progressLine = new ProgressLine(env);
  const deadline = env.now() + timeMs;
  const search = new explorer.Search(scope);
  let stop: Stop | null = null;
  while (stop === null && !search.run(SLICE_STATES, statesMax).isOver) {
    progressLine.update(() => describeProgress(scope.name, search));
    await scheduler.yield();
    if (signal.aborted) stop = 'interruption';
    else if (search.states >= statesMax) stop = 'state limit';
    else if (env.now() >= deadline) stop = 'time limit';
    else if (isHeapNearlyFull()) stop = 'memory limit';
  }
  progressLine.clear();
  return { search, stop };
}

function saveCounterexample(
  explorer: Explorer,
  scope: Scope,
  found: Counterexample,
  { env, out, mutant }: Run,
): void {
  const text = confirm(explorer, scope, found);
  env.print(`\n${text}\n`);
  try {
    const path = env.writeNewFile(out, `${scope.name}.trace`, text);
    env.print(
      `To replay it: npm run explore -- --replay ${quote(path)}${mutant === null ? '' : ` --mutant ${mutant}`}\n`,
    );
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    env.printError(`${error.message}\nThe trace printed above can be saved by hand and replayed.\n`);
  }
}

/** Replays a counterexample on fresh replicas, and returns the text of its trace. */
function confirm(explorer: Explorer, scope: Scope, { steps, checker, message }: Counterexample): string {
  const { text, failure } = explorer.replay(scope, steps);
  if (failure?.checker === checker) return text;
  throw new Error(
    `the search found a violation of ${checker} (${message}), but its steps do not reproduce it:\n${text}`,
  );
}

/** A replay never yields, so a signal handler could not run. It has none, and a signal ends the process at once. */
async function replayTrace(
  { scope, steps }: NonNullable<Run['replay']>,
  mutant: string | null,
  env: CliEnvironment,
): Promise<ExitCode> {
  // An interruption must wait until the mutated copy of the build has been deleted.
  const explorer = await interruptible(env, async (signal) => {
    const loaded = mutant === null ? thisBuild : await mutatedExplorer(mutant);
    // Node drops a pending signal with its handler. The event loop polls for signals between these two turns.
    await scheduler.yield();
    await scheduler.yield();
    return signal.aborted ? null : loaded;
  });
  if (explorer === null) return exitCode.interrupted;
  const { text, failure, impossible } = explorer.replay(scope, steps);
  env.print(`${text}\n`);
  if (impossible !== null) {
    env.printError(`${impossible.message}\nWas the trace saved by another build, or with --mutant?\n`);
    return exitCode.badInput;
  }
  env.print(
    failure === null
      ? `no violation in ${formatCounted(steps.length, 'step')}\n`
      : `violation of ${failure.checker}\n`,
  );
  return failure === null ? exitCode.ok : exitCode.violation;
}

/** Searches each scope once for each of its mutants, and prints a table of the counterexamples. */
async function findMutants(run: Run): Promise<ExitCode> {
  const { env, signal, scopes } = run;
  const print = (...row: string[]): void =>
    env.print(`${table([row], { rightAligned: [2], widthsMin: [38, 10, 8] })[0]}\n`);
  print('mutant', 'scope', 'states', 'shortest counterexample');
  let [found, missed, unfinished] = [0, 0, 0];
  for (const scope of scopes) {
    for (const mutant of scope.mutants) {
      const explorer = await mutatedExplorer(mutant);
      const { search, stop } = await searchScope(explorer, scope, run);
      const { counterexample, states } = search;
      let result = stop === null ? 'MISSED' : `UNFINISHED: stopped by the ${stop}`;
      if (counterexample !== null) {
        confirm(explorer, scope, counterexample);
        result = `${formatCounted(counterexample.steps.length, 'step')}, ${counterexample.checker}`;
        found += 1;
      } else if (stop === null && search.missed.length > 0) {
        result = `none; milestone not reached: ${search.missed[0]}`;
        found += 1;
      } else if (stop === null) missed += 1;
      else unfinished += 1;
      print(mutant, scope.name, formatCount(states), result);
      if (signal.aborted) return exitCode.interrupted;
    }
  }
  env.print(`\nfound ${found} of ${formatCounted(found + missed + unfinished, 'mutant')}\n`);
  if (missed > 0) return exitCode.violation;
  return unfinished > 0 ? exitCode.unfinished : exitCode.ok;
}

/** Plants a mutant in a copy of the build, and loads the explorer from that copy. */
async function mutatedExplorer(name: string): Promise<Explorer> {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant named ${name}`);
  const copy = scratchFolder(join(packageFolder, '.kontiki'), 'mutant-', 'a mutated copy of the build');
  try {
    plant(mutant, join(packageFolder, 'dist'), copy);
    return await import(pathToFileURL(join(copy, 'lab', 'kontiki-tests', 'explore', 'index.js')).href);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
