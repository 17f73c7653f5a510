import { describeChanges, parseStateParts } from '../../../lab/reports/report/state-parts.ts';
import { failedWithoutCluster } from '../../../lab/reports/report/without-cluster.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import type { ShownRun } from '../../../lab/user-tests/service-under-faults/scenario/play-on-application.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import { describeObservation } from '../../../lab/worlds/world/results/describe-observation.ts';
import type { Injection, RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { printableBlock } from '../../../src/platform/printable.ts';
import { describeState } from '../../../src/raft/describe.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse, untilInterrupted } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { warnOfIgnored } from '../../ignored-options.ts';
import { durationOption, invalidOption } from '../../option-values.ts';
import type { replay } from './commands.ts';
import { findIgnoredSettings } from './comparing/ignored-settings.ts';
import { readVariants } from './comparing/set-option.ts';
import { loadScenarios } from './load-scenario.ts';
import { subjectsIn } from './run-request.ts';

/** `kontiki replay`: runs a scenario with one seed, and prints every event. */
export async function replayCommand(
  args: ArgumentsOf<typeof replay>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const problems: string[] = [];
  const [scenario = null, ...others] = loadScenarios(
    args.scenario,
    readVariants(args.set, problems),
    env,
    problems,
    args,
  );
  if (others.length > 0)
    problems.push('--set: found several values, expected one for each setting: a replay shows one run');
  const fromMs = durationOption('--from', args.from, problems);
  const untilMs = args.until === undefined ? undefined : durationOption('--until', args.until, problems);
  if (untilMs !== undefined && untilMs <= fromMs) {
    problems.push(invalidOption('--until', args.until, `a later time than --from ${args.from}`));
  }
  const seed = /^\d{1,10}$/.test(args.seed) ? Number(args.seed) : null;
  if (seed === null) problems.push(invalidOption('--seed', args.seed, 'a non-negative integer'));
  const subject =
    subjectsIn(args).length === 0
      ? null
      : await (await import('./subjects.ts')).chooseSubject(args, problems);
  if (scenario !== null)
    problems.push(...findIgnoredSettings(scenario, args), ...(subject?.mismatches(scenario) ?? []));
  if (scenario === null || seed === null || problems.length > 0) return refuse(env, 'replay', problems);
  const printer = new StepPrinter((text) => env.print(text), fromMs, untilMs);
  return untilInterrupted(env, async (signal) => {
    const result = await (subject?.replayer ?? subject?.runner ?? runScenario)(scenario, {
      seed,
      tellsSteps: false,
      signal,
      observe: (observation) => printer.observe(observation),
      onInjection: (injection) => printer.printFault(injection),
      ...(untilMs === undefined ? {} : { untilMs }),
    });
    if (failedWithoutCluster(result))
      return printWithoutCluster(result, { from: fromMs > 0, until: untilMs !== undefined }, env);
    const { violation } = result;
    if (subject?.show === undefined) printer.printStates();
    else printer.printCalls(await subject.show(result), result.injections);
    const hasNoViolation = violation === null || (untilMs !== undefined && violation.atMs >= untilMs);
    if (!hasNoViolation)
      env.print(`\n${violation.checker} at ${violation.atMs} ms: ${printableBlock(violation.message)}\n`);
    return exitCode.ok;
  }).catch((error: unknown) => {
    if (subject === null || !(error instanceof InvalidOptions)) throw error;
    return refuse(env, 'replay', error.problems);
  });
}

/** @param limits - Whether each option that limits the time was given. */
function printWithoutCluster(
  { violation, trace, notes = [] }: RunResult,
  limits: Readonly<Record<'from' | 'until', boolean>>,
  env: CliEnvironment,
): ExitCode {
  for (const [name, isGiven] of Object.entries(limits))
    if (isGiven) warnOfIgnored(`--${name}`, 'on a failure without a cluster', env);
  env.print(`${[violation?.message, ...trace, ...notes.map((note) => `Note: ${note}`)].join('\n')}\n`);
  return exitCode.ok;
}

class StepPrinter {
  readonly #print: (text: string) => void;
  readonly #fromMs: number;
  readonly #untilMs: number;
  /** The latest description of each replica's state, by replica id. */
  readonly #states = new Map<string, string>();

  constructor(print: (text: string) => void, fromMs: number, untilMs = Number.POSITIVE_INFINITY) {
    this.#print = print;
    this.#fromMs = fromMs;
    this.#untilMs = untilMs;
  }

  observe(world: WorldObservation): void {
    if (world.atMs > this.#untilMs) return;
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
    if (moment < this.#fromMs || moment > this.#untilMs) return;
    const ends = healedAtMs === null ? '' : ` (since ${atMs.toFixed(3)} ms) ends`;
    this.#print(`${moment.toFixed(3)} ms  FAULT ${what}${ends}\n`);
  }

  printCalls({ events }: ShownRun, injections: readonly Injection[]): void {
    const faults = injections
      .flatMap((one) => (one.healedAtMs === null ? [one] : [{ ...one, healedAtMs: null }, one]))
      .map((one) => ({ atMs: one.healedAtMs ?? one.atMs, print: () => this.printFault(one) }));
    const calls = events
      .filter(({ atMs }) => atMs >= this.#fromMs && atMs <= this.#untilMs)
      .map(({ atMs, text }) => ({ atMs, print: () => this.#print(`${atMs.toFixed(3)} ms  ${text()}\n`) }));
    for (const { print } of [...faults, ...calls].sort((a, b) => a.atMs - b.atMs)) print();
  }

  printStates(): void {
    this.#print('\n');
    for (const [, state] of [...this.#states].sort()) this.#print(`${state}\n`);
  }
}
