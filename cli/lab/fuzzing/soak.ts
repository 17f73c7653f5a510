import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { soakDocument } from '../../../lab/kontiki-tests/soak/soak-document.ts';
import { quote } from '../../../lab/reports/report/replay.ts';
import { findGrowth, formatResources } from '../../../lab/reports/report/resources.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { formatVerdict } from '../../../lab/reports/report/terminal.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runOnProcesses } from '../../../lab/scenarios/runner/run-on-processes.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { parseDuration } from '../../../src/tooling/durations.ts';
import { formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, interruptible, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { ProgressLine } from '../../progress-line.ts';
import { exitCodeOf } from '../scenarios/exit-code-of-runs.ts';
import type { soak } from './commands.ts';

const SECONDS_MIN = 20;

/**
 * `kontiki soak`: injects random faults into a cluster of real processes for the requested time or until
 * Ctrl-C, then prints whether all checks passed.
 */
export async function soakCommand(
  { time, seed }: ArgumentsOf<typeof soak>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const duration = parseDuration(time);
  const seconds = duration.ok ? Math.ceil(duration.value / 1000) : 0;
  const problems: string[] = [];
  if (seconds < SECONDS_MIN)
    problems.push(invalidOption('--time', time, `${SECONDS_MIN}s to 24h, such as 10m`));
  if (!/^\d{1,9}$/.test(seed)) problems.push(invalidOption('--seed', seed, 'a non-negative integer'));
  if (problems.length > 0) return refuse(env, 'soak', problems);
  const yaml = toYaml(
    soakDocument(SimulatedRandom.fromSeed(Number(seed)).stream('soak'), seconds),
    'processes',
  );
  const scenario = parseScenario({ text: yaml, file: 'soak.yaml', charactersMax: yaml.length });
  const progressLine = new ProgressLine(env);
  progressLine.begin(
    `injecting faults into real processes for ${formatMoment(seconds * 1000)}, seed ${seed}; Ctrl-C stops early and prints the verdict`,
  );
  let faults = 0;
  return interruptible(env, async (signal) => {
    const result = await runOnProcesses(scenario, {
      seed: Number(seed),
      endEarly: signal,
      onInjection: ({ healedAtMs }) => {
        if (healedAtMs === null) faults += 1;
      },
      onProgress: ({ virtualMs, operations }) =>
        progressLine.update(
          () =>
            `${formatMoment(virtualMs)}: ${formatCounted(faults, 'fault')}, ${formatCounted(operations, 'operation')}`,
        ),
    });
    progressLine.clear();
    if (signal.aborted && faults === 0 && result.violation === null) {
      env.printError('Interrupted before the first fault, so there is no verdict.\n');
      return exitCode.interrupted;
    }
    const growth = findGrowth(result.resources ?? []);
    const again = `kontiki soak --time ${quote(time)} --seed ${seed}`;
    env.print(formatVerdict({ ...result, again }, style(env.colour)));
    env.print(`\n${formatResources(result.resources ?? [])}`);
    if (growth !== null) env.print(`\nRESOURCE GROWTH: ${growth}\n`);
    if (result.kept) saveScenario(result.kept, yaml, env);
    return growth === null ? exitCodeOf([result]) : exitCode.violation;
  }).finally(() => progressLine.clear());
}

function saveScenario(folder: string, yaml: string, env: CliEnvironment): void {
  try {
    env.writeNewFile(folder, 'soak.yaml', yaml);
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    env.printError(`${error.message}\n`);
  }
}
