import { comparisonOf, formatPair, type ParityResult } from '../../report/parity.ts';
import { formatMoment } from '../../report/quantities.ts';
import { style } from '../../report/style.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { CliEnvironment } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { ProgressLine } from '../progress-line.ts';
import { readRunRequest } from './run-request.ts';
import type { Runner } from './runner.ts';
import { chooseWorld } from './world.ts';

/** The command-line options of `kontiki parity`, before validation. */
export interface ParityArguments {
  readonly seed?: string;
  readonly longest: string;
  readonly toxiproxy?: string;
}

/** `kontiki parity`: runs each scenario in the simulator and on real processes, and compares the results. */
export async function parityCommand(
  positionals: readonly string[],
  { seed, longest, toxiproxy }: ParityArguments,
  env: CliEnvironment,
  simulated: Runner,
): Promise<ExitCode> {
  const parsed = readRunRequest({ positionals, seed, runs: undefined, json: undefined }, env);
  const world = await chooseWorld(
    { world: 'processes', ...(toxiproxy === undefined ? {} : { toxiproxy }) },
    simulated,
  );
  const [, minutes] = /^(\d{1,4})m$/.exec(longest) ?? [];
  const problems = [
    ...[parsed, world].flatMap((part) => (part.ok ? [] : part.problems)),
    ...(minutes === undefined
      ? [`--longest: found ${JSON.stringify(longest)}, expected a number of minutes such as 2m`]
      : []),
  ];
  if (!parsed.ok || !world.ok || minutes === undefined) {
    env.printError(`${problems.join('\n')}\nNothing was run. See \`kontiki parity --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const { scenarios, seeds } = parsed.request;
  const isShort = ({ durationMs }: Scenario): boolean => durationMs <= Number(minutes) * 60_000;
  const short = scenarios.filter(isShort);
  const pairs = await runBoth(short, seeds[0] ?? 1, { env, simulated, processes: world.runner });
  for (const { name, durationMs } of scenarios.filter((scenario) => !isShort(scenario))) {
    env.print(`skipped  ${name}: it lasts ${formatMoment(durationMs)}; raise --longest to include it\n`);
  }
  env.print(`\n${summaryOf(pairs)}\n`);
  if (pairs.length < short.length) return exitCode.interrupted;
  const comparisons = pairs.map(comparisonOf);
  if (comparisons.includes('different')) return exitCode.violation;
  return comparisons.includes('undecided') ? exitCode.undecided : exitCode.ok;
}

function summaryOf(pairs: readonly ParityResult[]): string {
  if (pairs.length === 0) return 'nothing was compared';
  const named = (comparison: 'different' | 'undecided'): string[] =>
    pairs.filter((pair) => comparisonOf(pair) === comparison).map(({ simulated }) => simulated.scenario);
  const [different, undecided] = [named('different'), named('undecided')];
  const agreed = pairs.length - different.length - undecided.length;
  return [
    `${agreed} of ${pairs.length} scenarios agree`,
    ...(different.length === 0 ? [] : [`different: ${different.join(', ')}`]),
    ...(undecided.length === 0
      ? []
      : [`undecided because the machine was too busy: ${undecided.join(', ')}`]),
  ].join('; ');
}

/**
 * Runs each scenario in the simulator and on real processes. After Ctrl-C, returns the pairs completed so
 * far.
 */
async function runBoth(
  scenarios: readonly Scenario[],
  seed: number,
  context: { readonly env: CliEnvironment; readonly simulated: Runner; readonly processes: Runner },
): Promise<ParityResult[]> {
  const { env } = context;
  const interrupt = new AbortController();
  const stopListening = env.onInterrupt(() => interrupt.abort());
  const progressLine = new ProgressLine(env);
  const pairs: ParityResult[] = [];
  try {
    for (const [at, scenario] of scenarios.entries()) {
      const label = `${scenario.name}, ${at + 1} of ${scenarios.length}`;
      progressLine.begin(`running ${label}, in real time: at least ${formatMoment(scenario.durationMs)}`);
      const options = { seed, signal: interrupt.signal };
      const simulated = await context.simulated(scenario, options);
      const processes = await context.processes(scenario, {
        ...options,
        onProgress: ({ virtualMs }) =>
          progressLine.update(() => `running ${label}: ${formatMoment(virtualMs)}`),
      });
      pairs.push({ simulated, processes });
      progressLine.clear();
      env.print(`${formatPair({ simulated, processes }, style(env.colour))}\n`);
    }
  } catch (error) {
    progressLine.clear();
    if (!interrupt.signal.aborted) throw error;
    env.printError(`Interrupted after ${pairs.length} of ${scenarios.length} scenarios.\n`);
  } finally {
    stopListening();
  }
  return pairs;
}
