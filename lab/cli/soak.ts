import { toYaml } from '../fuzz/candidate.ts';
import { formatCount, formatMoment } from '../report/quantities.ts';
import { findGrowth, formatResources } from '../report/resources.ts';
import { style } from '../report/style.ts';
import { formatVerdict } from '../report/terminal.ts';
import { parseScenario } from '../scenario/parse.ts';
import { soakDocument } from '../soak/soak-document.ts';
import { runOnProcesses } from '../world/processes/run-scenario.ts';
import { SimulatedRandom } from '../world/simulated/random.ts';
import { codeOf } from './code-of-results.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { LiveLine } from './live-line.ts';
import { FileRefused, type Machine } from './machine.ts';

/** The command-line options of `kontiki soak`, before validation. */
export interface SoakArguments {
  readonly time: string;
  readonly seed: string;
}

const SECONDS_MIN = 20;
/** One day, the longest duration that a scenario allows. */
const SECONDS_MAX = 24 * 3600;
const UNITS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600 };

/**
 * `kontiki soak`: injects random faults into real processes for the requested time or until Ctrl-C, then
 * prints the verdict.
 */
export async function soakCommand({ time, seed }: SoakArguments, machine: Machine): Promise<ExitCode> {
  const [, count = '', unit = ''] = /^(\d{1,5})([smh])$/.exec(time) ?? [];
  const seconds = Number(count) * (UNITS[unit] ?? 0);
  const mistakes = [
    ...(seconds >= SECONDS_MIN && seconds <= SECONDS_MAX
      ? []
      : [`--time: found ${JSON.stringify(time)}, expected ${SECONDS_MIN}s to 24h, such as 10m`]),
    ...(/^\d{1,9}$/.test(seed)
      ? []
      : [`--seed: found ${JSON.stringify(seed)}, expected a non-negative integer`]),
  ];
  if (mistakes.length > 0) {
    machine.complain(`${mistakes.join('\n')}\nNothing was run. See \`kontiki soak --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const yaml = toYaml(soakDocument(SimulatedRandom.fromSeed(Number(seed)).stream('soak'), seconds));
  const scenario = parseScenario({ text: yaml, file: 'soak.yaml', charactersMax: yaml.length });
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  const live = new LiveLine(machine);
  live.begin(
    `injecting faults into real processes for ${formatMoment(seconds * 1000)}, seed ${seed}; Ctrl-C stops early and prints the verdict`,
  );
  let faults = 0;
  try {
    const result = await runOnProcesses(scenario, {
      seed: Number(seed),
      endEarly: interrupt.signal,
      onInjection: ({ healedAtMs }) => {
        if (healedAtMs === null) faults += 1;
      },
      onProgress: ({ virtualMs, operations }) =>
        live.update(
          () =>
            `${formatMoment(virtualMs)}: ${formatCount(faults)} faults, ${formatCount(operations)} operations`,
        ),
    });
    live.clear();
    if (interrupt.signal.aborted && faults === 0 && result.violation === null) {
      machine.complain('Interrupted before the first fault, so there is no verdict.\n');
      return exitCode.interrupted;
    }
    const growth = findGrowth(result.resources ?? []);
    const again = `kontiki soak --time ${time} --seed ${seed}`;
    machine.print(formatVerdict({ ...result, again }, style(machine.colour)));
    machine.print(`\n${formatResources(result.resources ?? [])}`);
    if (growth !== null) machine.print(`\nRESOURCE GROWTH: ${growth}\n`);
    if (result.kept) keepScenario(result.kept, yaml, machine);
    return growth === null ? codeOf([result]) : exitCode.violation;
  } finally {
    live.clear();
    stopListening();
  }
}

function keepScenario(folder: string, yaml: string, machine: Machine): void {
  try {
    machine.keepNew(folder, 'soak.yaml', yaml);
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    machine.complain(`${error.message}\n`);
  }
}
