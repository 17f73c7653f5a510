import { type Style, style } from '../../../lab/reports/report/style.ts';
import { formatVerdict } from '../../../lab/reports/report/terminal.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import type { Injection, RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { type CliEnvironment, untilInterrupted } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';

const SCENARIO = `
name: demo
cluster: {replicas: 3}
workload: {clients: 5, operations-per-second: 40}
duration: 20s
timeline:
  - {at: 4s, for: 6s, partition: leader}
  - {at: 14s, for: 3s, crash: leader}
`;

const INTRODUCTION = `Three replicas store a few keys. Clients read and write them 40 times a second, while the network is
partitioned and a process crashes. Network, disks and time are simulated; the replicas run the real library.

`;

const NEXT_STEPS = `
Next:
  npx kontiki run partition-leader  run a built-in scenario and see its verdict
  npx kontiki list                  list all built-in scenarios
  npx kontiki init app              create a project with three servers and tests
`;

/** `kontiki demo`: simulates a partition and a crash, and prints the events as they happen. */
export async function demoCommand(_args: unknown, env: CliEnvironment): Promise<ExitCode> {
  const palette = style(env.colour);
  const narrator = new Narrator(env, palette);
  env.print(INTRODUCTION);
  return untilInterrupted(env, async (signal) => {
    const result = await runScenario(parseScenario({ text: SCENARIO, file: 'demo' }), {
      seed: 1,
      signal,
      observe: (observation) => narrator.observe(observation),
      onInjection: (injection) => narrator.printFault(injection),
    });
    env.print(
      result.verdict === 'passed' ? `${formatSummary(result)}${NEXT_STEPS}` : formatVerdict(result, palette),
    );
    return result.verdict === 'passed' ? exitCode.ok : exitCode.violation;
  });
}

function formatSummary({ operations, longestCommitStallMs = 0, checkers }: RunResult): string {
  return `
${formatCount(operations.acknowledged)} of ${formatCount(operations.attempted)} operations were acknowledged, and \
none of those was lost. The cluster could not commit for
at most ${(longestCommitStallMs / 1000).toFixed(1)} s at a time. ${checkers.length} checkers examined every step and \
found no violation.
`;
}

/** Prints faults, restarts and changes of leader as they happen. */
class Narrator {
  readonly #env: CliEnvironment;
  readonly #style: Style;
  #leader: string | null = null;
  readonly #down = new Set<string>();

  constructor(env: CliEnvironment, palette: Style) {
    this.#env = env;
    this.#style = palette;
  }

  observe({ atMs, replica, ...world }: WorldObservation): void {
    if (world.kind === 'crashed') this.#down.add(replica);
    if (world.kind !== 'replica') return;
    const { observation } = world;
    if (observation.kind === 'opened' && this.#down.delete(replica)) {
      this.#printLine(atMs, `${replica} restarts and reads its log from disk`);
    }
    if (observation.kind !== 'raft-event') return;
    const { event } = observation;
    if (event.kind === 'role-changed' && event.role === 'leader') {
      this.#leader = replica;
      this.#printLine(atMs, this.#style.good(`${replica} is elected leader in term ${event.term}`));
    } else if (event.kind === 'role-changed' && this.#leader === replica) {
      this.#leader = null;
      this.#printLine(atMs, `${replica} steps down: ${event.reason}`);
    } else if (event.kind === 'leader-changed' && event.leader !== null && event.leader !== replica) {
      this.#printLine(atMs, `${replica} follows ${event.leader}`);
    }
  }

  printFault({ atMs, healedAtMs, what }: Injection): void {
    const [kind = ''] = what.split(':');
    if (healedAtMs === null) this.#printLine(atMs, this.#style.bad(what));
    else if (kind === 'partition') this.#printLine(healedAtMs, 'the partition heals');
  }

  #printLine(atMs: number, what: string): void {
    this.#env.print(`${(atMs / 1000).toFixed(1).padStart(6)} s  ${what}\n`);
  }
}
