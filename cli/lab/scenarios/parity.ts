import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { comparisonOf, formatPair, type ParityResult } from '../../../lab/reports/report/parity.ts';
import { nameOf } from '../../../lab/reports/report/replay.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { whyNotRunnable } from '../../../lab/worlds/world/processes/unsupported-features.ts';
import { originOf } from '../../../lab/worlds/world/results/run-result.ts';
import { formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, interruptible, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption } from '../../option-values.ts';
import { ProgressLine } from '../../progress-line.ts';
import type { parity } from './commands.ts';
import { readRunRequest } from './run-request.ts';
import { chooseWorld, type Runner } from './world.ts';

/** `kontiki parity`: runs each scenario in the simulator and on real processes, and compares the results. */
export async function parityCommand(
  { scenarios: names, seed, set, longest, toxiproxy }: ArgumentsOf<typeof parity>,
  env: CliEnvironment,
  simulated: Runner,
): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readRunRequest({ scenarios: names, seed, set, world: 'processes' }, env, problems);
  const world = await chooseWorld({ world: 'processes', toxiproxy }, simulated, problems);
  const longestMs = durationOption('--longest', longest, problems, Number.POSITIVE_INFINITY);
  if (request === null || world === null || problems.length > 0) return refuse(env, 'parity', problems);
  const { scenarios, seeds } = request;
  const chosen = scenarios.filter((scenario) => {
    const reason = whyNotRunnable(scenario) ?? whyTooLong(scenario, longestMs);
    if (reason !== null) env.print(`skipped  ${nameOf(originOf(scenario))}: ${reason}\n`);
    return reason === null;
  });
  const pairs = await interruptible(env, (signal) =>
    runBoth(chosen, { seed: seeds[0] ?? 1, signal }, { simulated, processes: world.runner }, env),
  );
  env.print(`\n${summaryOf(pairs)}\n`);
  if (pairs.length < chosen.length) return exitCode.interrupted;
  const comparisons = pairs.map(comparisonOf);
  if (comparisons.includes('different')) return exitCode.violation;
  return comparisons.includes('undecided') ? exitCode.undecided : exitCode.ok;
}

function whyTooLong({ durationMs }: Scenario, longestMs: number): string | null {
  return durationMs <= longestMs
    ? null
    : `it lasts ${formatMoment(durationMs)}; raise --longest to include it`;
}

function summaryOf(pairs: readonly ParityResult[]): string {
  if (pairs.length === 0) return 'nothing was compared';
  const named = (comparison: 'different' | 'undecided'): string[] =>
    pairs.filter((pair) => comparisonOf(pair) === comparison).map(({ simulated }) => nameOf(simulated));
  const [different, undecided] = [named('different'), named('undecided')];
  const agreed = pairs.length - different.length - undecided.length;
  return [
    `${agreed} of ${formatCounted(pairs.length, 'scenario')} ${pairs.length === 1 ? 'agrees' : 'agree'}`,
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
  options: { readonly seed: number; readonly signal: AbortSignal },
  runners: { readonly simulated: Runner; readonly processes: Runner },
  env: CliEnvironment,
): Promise<ParityResult[]> {
  const progressLine = new ProgressLine(env);
  const pairs: ParityResult[] = [];
  try {
    for (const [at, scenario] of scenarios.entries()) {
      const label = `${nameOf(originOf(scenario))}, ${at + 1} of ${scenarios.length}`;
      progressLine.begin(`running ${label}, in real time: at least ${formatMoment(scenario.durationMs)}`);
      const simulated = await runners.simulated(scenario, options);
      const processes = await runners.processes(scenario, {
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
    if (!options.signal.aborted) throw error;
    env.printError(`Interrupted after ${pairs.length} of ${formatCounted(scenarios.length, 'scenario')}.\n`);
  }
  return pairs;
}
