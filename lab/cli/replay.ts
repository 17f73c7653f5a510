import { describeState } from '../../src/raft/describe.ts';
import type { WorldObservation } from '../checkers/checker.ts';
import { describeObservation } from '../report/describe-observation.ts';
import type { Injection } from '../report/run-result.ts';
import { newsOf, partsOf } from '../report/state-parts.ts';
import { parseDuration } from '../scenario/durations.ts';
import { runScenario } from '../world/simulated/run-scenario.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { loadScenario } from './load-scenario.ts';
import type { Machine } from './machine.ts';

export interface ReplayArguments {
  readonly file: string;
  readonly seed: string;
  readonly from: string;
  readonly until?: string;
}

/** `kontiki replay`: runs a scenario with one seed, and prints every event. */
export async function replayCommand(written: ReplayArguments, machine: Machine): Promise<ExitCode> {
  const mistakes: string[] = [];
  const scenario = loadScenario(written.file, machine, mistakes);
  const fromMs = moment('--from', written.from, mistakes);
  const untilMs = written.until === undefined ? undefined : moment('--until', written.until, mistakes);
  if (untilMs !== undefined && untilMs <= fromMs) {
    mistakes.push(
      `--until: found ${JSON.stringify(written.until)}, expected a later time than --from ${written.from}`,
    );
  }
  const seed = /^\d{1,10}$/.test(written.seed) ? Number(written.seed) : null;
  if (seed === null)
    mistakes.push(`--seed: found ${JSON.stringify(written.seed)}, expected a non-negative integer`);
  if (scenario === null || seed === null || mistakes.length > 0) {
    machine.complain(`${mistakes.join('\n')}\nNothing was run. See \`kontiki replay --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  const steps = new Steps((text) => machine.print(text), fromMs);
  try {
    const { violation } = await runScenario(scenario, {
      seed,
      tellsSteps: false,
      signal: interrupt.signal,
      observe: (observation) => steps.observe(observation),
      onInjection: (injection) => steps.tellFault(injection),
      ...(untilMs === undefined ? {} : { untilMs }),
    });
    steps.tellStates();
    const isOver = violation === null || (untilMs !== undefined && violation.atMs >= untilMs);
    if (!isOver) machine.print(`\n${violation.checker} at ${violation.atMs} ms: ${violation.sentence}\n`);
    return exitCode.ok;
  } catch (error) {
    if (interrupt.signal.aborted) return exitCode.interrupted;
    throw error;
  } finally {
    stopListening();
  }
}

class Steps {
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
    const news = newsOf(partsOf(before ?? ''), partsOf(now));
    if (news !== '') this.#print(`${' '.repeat(14)}${world.replica}: ${news}\n`);
  }

  tellFault({ atMs, healedAtMs, what }: Injection): void {
    const moment = healedAtMs ?? atMs;
    if (moment < this.#fromMs) return;
    const ends = healedAtMs === null ? '' : ` (since ${atMs.toFixed(3)} ms) ends`;
    this.#print(`${moment.toFixed(3)} ms  FAULT ${what}${ends}\n`);
  }

  tellStates(): void {
    this.#print('\n');
    for (const [, state] of [...this.#states].sort()) this.#print(`${state}\n`);
  }
}

function moment(option: string, text: string, mistakes: string[]): number {
  const time = parseDuration(text);
  if (time.ok) return time.value;
  mistakes.push(`${option}: found ${JSON.stringify(text)}, expected ${time.expected}`);
  // NaN fails every comparison, so the invalid time does not also cause an error about the order of `--from`
  // and `--until`.
  return Number.NaN;
}
