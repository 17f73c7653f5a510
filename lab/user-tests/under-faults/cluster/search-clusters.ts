import type { Scenario } from '../../../model/scenario/scenario.ts';
import { withFailoverByTimeout } from '../../../scenarios/features/failover/settings.ts';
import { parseScenario } from '../../../scenarios/parser/parse.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { print } from '../../search/print.ts';
import { type Attempts, shrink } from '../../search/search.ts';
import type { Budget } from '../budget.ts';
import { DeferredCall } from '../calls/drawn-call.ts';
import { type Arbitraries, Draws } from '../draws.ts';
import type { Subject } from '../instance/subject.ts';
import type { FaultFamily } from '../options.ts';
import type { Step } from './clients.ts';
import { type ClusterOutcome, type ClusterTrial, runClusterTrial } from './cluster-trial.ts';
import { generateFaults } from './generate-faults.ts';
import { generateRollout } from './rollout.ts';

export interface ClusterSearch extends Arbitraries {
  readonly replicas: number;
  readonly families: readonly FaultFamily[];
  /** The user's scenario, to run instead of random faults. Null if none was given. */
  readonly scenario: Scenario | null;
}

/**
 * The number of commands and queries to generate for one simulated cluster run. It is more than the clients
 * can send during the run, so they never run out.
 */
const STEPS = 400;
/**
 * The maximum total size of the commands for one cluster run. A cluster needs about a second to write and
 * replicate this much.
 */
const STEPS_BYTES = 8 * 1024 * 1024;
const STEPS_MIN = 4;
const QUERIES_PER_MILLE = 250;
/** In the budget for shrinking, a cluster counts as this many commands more than it has committed. */
const CLUSTER_COST = 200;

/**
 * Generates the commands, queries and faults for one simulated cluster run, deterministically from the seed.
 */
export function generateTrial(search: ClusterSearch, seed: number): ClusterTrial {
  const random = SimulatedRandom.fromSeed(seed).stream('trial');
  const steps = generateSteps(search, seed, random);
  const scenario = search.scenario ?? defaultScenario(search.replicas, seed);
  const faults =
    search.scenario?.timeline ??
    generateFaults(
      random.stream('faults'),
      tolerableFaults(search),
      scenario.durationMs,
      search.subject.isPersistent,
    );
  const timeline = [...faults, ...generateRollout(random.stream('rollout'), search.subject, scenario)];
  return { scenario: { ...scenario, timeline }, seed, steps };
}

/** A test has few clusters, so each begins with all kinds of command, and only its second half leaves some out. */
export function generateSteps(search: Arbitraries, seed: number, random: SimulatedRandom): Step[] {
  const { subject, queries } = search;
  const draws = new Draws(search, seed, 'cluster', { hasAllKinds: true });
  const subset = new Draws(search, seed, 'subset', { hasAllKinds: false });
  const drawn = Array.from({ length: STEPS }, (_, at) => (at < STEPS / 2 ? draws : subset).command().value);
  const sampledCommands = asManyAsFit(subject, drawn);
  const sampledQueries = draws.queries(STEPS).map(({ value }) => value);
  return sampledCommands.map((value, at): Step => {
    const isQuery = queries !== null && random.chance(QUERIES_PER_MILLE);
    return isQuery ? { kind: 'query', value: sampledQueries[at] } : { kind: 'command', value };
  });
}

function asManyAsFit({ codec }: Subject, commands: readonly unknown[]): readonly unknown[] {
  let bytes = 0;
  const tooMany = commands.findIndex((command) => {
    bytes += command instanceof DeferredCall ? print(command.input).length : codec.encode(command).length;
    return bytes > STEPS_BYTES;
  });
  return tooMany === -1 ? commands : commands.slice(0, Math.max(STEPS_MIN, tooMany));
}

/**
 * Returns the kinds of fault that the cluster can tolerate. A cluster of fewer than three replicas cannot
 * survive a wiped disk.
 */
export function tolerableFaults({
  families,
  replicas,
}: Pick<ClusterSearch, 'families' | 'replicas'>): readonly FaultFamily[] {
  return replicas < 3 ? families.filter((family) => family !== 'wipe') : families;
}

/**
 * Shrinks a failing simulated cluster run (trial) by removing faults and client calls for as long as the same
 * kind of failure still occurs.
 *
 * @returns The smallest outcome, and the position of each step among its alternatives, for `shrunkBy`.
 */
export async function shrinkTrial(
  subject: Subject,
  found: ClusterOutcome,
  budget: Budget,
): Promise<{ readonly smallest: ClusterOutcome; readonly choices: readonly number[] }> {
  const choices: number[] = [];
  function* simplify({ trial }: ClusterOutcome): Attempts<ClusterTrial, ClusterOutcome> {
    for (const [choice, smaller] of [...smallerThan(trial)].entries()) {
      const outcome = yield smaller;
      if (outcome === null) continue;
      choices.push(choice);
      return yield* simplify(outcome);
    }
  }
  const { smallest } = await shrink(
    {
      simplify,
      run: (trial) => runClusterTrial(subject, trial),
      signatureOf: ({ fault }) => fault?.kind ?? null,
      charge: ({ commands }) => budget.spend(CLUSTER_COST + commands.length),
    },
    found,
    budget,
  );
  return { smallest, choices };
}

/** Repeats the choices of `shrinkTrial`, without running a cluster. It skips those that a changed test no longer has. */
export function shrunkBy(trial: ClusterTrial, choices: readonly number[]): ClusterTrial {
  return choices.reduce((larger, choice) => [...smallerThan(larger)][choice] ?? larger, trial);
}

function* smallerThan(trial: ClusterTrial): Generator<ClusterTrial> {
  const { scenario, steps } = trial;
  const { timeline } = scenario;
  if (timeline.length > 1) yield { ...trial, scenario: { ...scenario, timeline: [] } };
  for (const left of timeline) {
    yield { ...trial, scenario: { ...scenario, timeline: timeline.filter((step) => step !== left) } };
  }
  const half = Math.floor(steps.length / 2);
  if (half > 0) {
    yield { ...trial, steps: steps.slice(0, half) };
    yield { ...trial, steps: steps.slice(half) };
  }
}

/**
 * Returns a short scenario with frequent snapshots, so that restarted replicas restore a snapshot and lagging
 * replicas receive one from the leader. With an even seed, its replicas notice a crash only at their election timeout.
 * With an odd one, they get evidence of it, as from a closed connection.
 */
export function defaultScenario(replicas: number, seed: number): Scenario {
  const text = `
duration: 3s
cluster:
  replicas: ${replicas}
  snapshots: {entries: 20, keep-entries: 4}
`;
  const scenario = parseScenario({ text, file: 'under faults' });
  return seed % 2 === 0 ? withFailoverByTimeout(scenario) : scenario;
}
