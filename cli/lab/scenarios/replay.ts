import type { WorldObservation } from '../../../lab/checkers/checker.ts';
import { describeChanges, parseStateParts } from '../../../lab/report/state-parts.ts';
import { runScenario } from '../../../lab/runner/run-scenario.ts';
import { describeObservation } from '../../../lab/world/results/describe-observation.ts';
import type { Injection } from '../../../lab/world/results/run-result.ts';
import { describeState } from '../../../src/raft/describe.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse, untilInterrupted } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption, invalidOption } from '../../option-values.ts';
import type { replay } from './commands.ts';
import { loadScenario } from './load-scenario.ts';

/** `kontiki replay`: runs a scenario with one seed, and prints every event. */
export async function replayCommand(
  args: ArgumentsOf<typeof replay>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const problems: string[] = [];
  const scenario = loadScenario(args.scenario, env, problems);
  const fromMs = durationOption('--from', args.from, problems);
  const untilMs = args.until === undefined ? undefined : durationOption('--until', args.until, problems);
  if (untilMs !== undefined && untilMs <= fromMs) {
    problems.push(invalidOption('--until', args.until, `a later time than --from ${args.from}`));
  }
  const seed = /^\d{1,10}$/.test(args.seed) ? Number(args.seed) : null;
  if (seed === null) problems.push(invalidOption('--seed', args.seed, 'a non-negative integer'));
  if (scenario === null || seed === null || problems.length > 0) return refuse(env, 'replay', problems);
  const printer = new StepPrinter((text) => env.print(text), fromMs);
  return untilInterrupted(env, async (signal) => {
    const { violation } = await runScenario(scenario, {
      seed,
      tellsSteps: false,
      signal,
      observe: (observation) => printer.observe(observation),
      onInjection: (injection) => printer.printFault(injection),
      ...(untilMs === undefined ? {} : { untilMs }),
    });
    printer.printStates();
    const hasNoViolation = violation === null || (untilMs !== undefined && violation.atMs >= untilMs);
    if (!hasNoViolation) env.print(`\n${violation.checker} at ${violation.atMs} ms: ${violation.message}\n`);
    return exitCode.ok;
  });
}

class StepPrinter {
  readonly #print: (text: string) => void;
  readonly #fromMs: number;
  /** The latest description of each replica's state, by replica id. */
  readonly #states = new Map<string, string>();

  constructor(print: (text: string) => void, fromMs: number) {
    this.#print = print;
    this.#fromMs = fromMs;
  }

  observe(world: WorldObservation): void {
    const isShown = world.atMs >= this.#fromMs;
    if (world.kind !== 'replica' || world.observation.kind !== 'step') {
      if (world.kind !== 'replica' && world.kind !== 'rotted') this.#states.delete(world.replica);
      if (isShown) this.#print(`${world.atMs.toFixed(3)} ms  ${describeObservation(world)}\n`);
      return;
    }
    const now = describeState(world.observation.state);
    const before = this.#states.get(world.replica);
    if (now === before) return;
    this.#states.set(world.replica, now);
    if (!isShown) return;
    const changes = describeChanges(parseStateParts(before ?? ''), parseStateParts(now));
    if (changes !== '') this.#print(`${' '.repeat(14)}${world.replica}: ${changes}\n`);
  }

  printFault({ atMs, healedAtMs, what }: Injection): void {
    const moment = healedAtMs ?? atMs;
    if (moment < this.#fromMs) return;
    const ends = healedAtMs === null ? '' : ` (since ${atMs.toFixed(3)} ms) ends`;
    this.#print(`${moment.toFixed(3)} ms  FAULT ${what}${ends}\n`);
  }

  printStates(): void {
    this.#print('\n');
    for (const [, state] of [...this.#states].sort()) this.#print(`${state}\n`);
  }
}
