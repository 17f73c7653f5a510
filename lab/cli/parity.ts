import { comparisonOf, formatPair, type Pair } from '../report/parity.ts';
import { formatMoment } from '../report/quantities.ts';
import { style } from '../report/style.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { LiveLine } from './live-line.ts';
import type { Machine } from './machine.ts';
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
  machine: Machine,
  simulated: Runner,
): Promise<ExitCode> {
  const read = readRunRequest({ positionals, seed, runs: undefined, json: undefined }, machine);
  const world = await chooseWorld(
    { world: 'processes', ...(toxiproxy === undefined ? {} : { toxiproxy }) },
    simulated,
  );
  const [, minutes] = /^(\d{1,4})m$/.exec(longest) ?? [];
  const mistakes = [
    ...[read, world].flatMap((part) => (part.ok ? [] : part.mistakes)),
    ...(minutes === undefined
      ? [`--longest: found ${JSON.stringify(longest)}, expected a number of minutes such as 2m`]
      : []),
  ];
  if (!read.ok || !world.ok || minutes === undefined) {
    machine.complain(`${mistakes.join('\n')}\nNothing was run. See \`kontiki parity --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const { scenarios, seeds } = read.request;
  const isShort = ({ durationMs }: Scenario): boolean => durationMs <= Number(minutes) * 60_000;
  const short = scenarios.filter(isShort);
  const pairs = await runBoth(short, seeds[0] ?? 1, { machine, simulated, processes: world.runner });
  for (const { name, durationMs } of scenarios.filter((scenario) => !isShort(scenario))) {
    machine.print(`skipped  ${name}: it lasts ${formatMoment(durationMs)}; raise --longest to include it\n`);
  }
  machine.print(`\n${summaryOf(pairs)}\n`);
  if (pairs.length < short.length) return exitCode.interrupted;
  const comparisons = pairs.map(comparisonOf);
  if (comparisons.includes('different')) return exitCode.violation;
  return comparisons.includes('undecided') ? exitCode.undecided : exitCode.ok;
}

function summaryOf(pairs: readonly Pair[]): string {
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
  by: { readonly machine: Machine; readonly simulated: Runner; readonly processes: Runner },
): Promise<Pair[]> {
  const { machine } = by;
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  const live = new LiveLine(machine);
  const pairs: Pair[] = [];
  try {
    for (const [at, scenario] of scenarios.entries()) {
      const place = `${scenario.name}, ${at + 1} of ${scenarios.length}`;
      live.begin(`running ${place}, in real time: at least ${formatMoment(scenario.durationMs)}`);
      const options = { seed, signal: interrupt.signal };
      const simulated = await by.simulated(scenario, options);
      const processes = await by.processes(scenario, {
        ...options,
        onProgress: ({ virtualMs }) => live.update(() => `running ${place}: ${formatMoment(virtualMs)}`),
      });
      pairs.push({ simulated, processes });
      live.clear();
      machine.print(`${formatPair({ simulated, processes }, style(machine.colour))}\n`);
    }
  } catch (error) {
    live.clear();
    if (!interrupt.signal.aborted) throw error;
    machine.complain(`Interrupted after ${pairs.length} of ${scenarios.length} scenarios.\n`);
  } finally {
    stopListening();
  }
  return pairs;
}
