import fc from 'fast-check';
import { withFailoverByTimeout } from '../../features/failover/settings.ts';
import { parseScenario } from '../../parser/parse.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { DeferredCall } from '../calls/drawn-call.ts';
import { print } from '../instance/print.ts';
import type { Subject } from '../instance/subject.ts';
import type { FaultFamily } from '../options.ts';
import type { StandaloneSearch } from '../standalone/search-standalone.ts';
import type { Step } from './clients.ts';
import { type ClusterOutcome, type ClusterTrial, runClusterTrial } from './cluster-trial.ts';
import { generateFaults } from './generate-faults.ts';
import { generateRollout } from './rollout.ts';

export interface ClusterSearch extends StandaloneSearch {
  readonly replicas: number;
  readonly families: readonly FaultFamily[];
  /** The user's scenario, to run instead of random faults. Null if none was given. */
  readonly scenario: Scenario | null;
  /** Whether the date of the user's code follows a clock that is set back. See `ReplicaClocks`. */
  readonly setsDatesBack: boolean;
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

/**
 * Generates the commands, queries and faults for one simulated cluster run, deterministically from the seed.
 */
export function generateTrial(search: ClusterSearch, seed: number): ClusterTrial {
  const random = SimulatedRandom.fromSeed(seed).stream('trial');
  const steps = generateSteps(search, seed, random);
  const scenario = search.scenario ?? defaultScenario(search.replicas);
  const faults =
    search.scenario?.timeline ??
    generateFaults(
      random.stream('faults'),
      tolerableFaults(search),
      scenario.durationMs,
      search.subject.isPersistent,
    );
  const timeline = [...faults, ...generateRollout(random.stream('rollout'), search.subject, scenario)];
  const { setsDatesBack } = search;
  return { scenario: { ...scenario, timeline }, seed, steps, setsDatesBack, endsAfterMs: null };
}

export function generateSteps(search: StandaloneSearch, seed: number, random: SimulatedRandom): Step[] {
  const { commands, queries } = search;
  const sampledCommands = asManyAsFit(search.subject, fc.sample(commands, { numRuns: STEPS, seed }));
  const sampledQueries = queries === null ? [] : fc.sample(queries, { numRuns: STEPS, seed });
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
  isTimeLeft: () => boolean,
): Promise<{ readonly smallest: ClusterOutcome; readonly choices: readonly number[] }> {
  const choices: number[] = [];
  let smallest = found;
  let isSmaller = true;
  while (isSmaller) {
    isSmaller = false;
    for (const [choice, trial] of [...smallerThan(smallest.trial)].entries()) {
      if (!isTimeLeft()) return { smallest, choices };
      const outcome = await runClusterTrial(subject, trial, {
        mayContinue: () => true,
        hasTimeLeft: isTimeLeft,
      });
      if (outcome.fault?.kind !== found.fault?.kind) continue;
      smallest = outcome;
      choices.push(choice);
      isSmaller = true;
      break;
    }
  }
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
 * replicas receive one from the leader. Its replicas fail over by timeout.
 */
export function defaultScenario(replicas: number): Scenario {
  const text = `
duration: 3s
cluster:
  replicas: ${replicas}
  snapshots: {entries: 20, keep-entries: 4}
`;
  return withFailoverByTimeout(parseScenario({ text, file: 'under faults' }));
}
