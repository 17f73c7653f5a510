import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

/** The shares of scenarios with timers: of those with trials, and of all others. */
const TIMERS_PER_MILLE = { withTrials: 500, others: 40 };
/** The shares of scenarios with stamps: of those with other hooks, and of all others. */
const STAMPS_PER_MILLE = { withHooks: 300, others: 10 };

/** Adds timers that are refused to a share of the scenarios. */
export function withTimers(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const hasTrials = 'migration' in Object(document.cluster.hooks);
  if (!random.chance(hasTrials ? TIMERS_PER_MILLE.withTrials : TIMERS_PER_MILLE.others)) return document;
  const timed = withHooks(document, { 'refused-timers': pick(random, ['10%', '30%', '70%']) });
  // Only a database can keep the writes of a refused call.
  return random.chance(250) ? { ...timed, cluster: { ...timed.cluster, persistence: {} } } : timed;
}

/** Usually deploys to every machine at the start, because a trial needs the support of all members. */
export function withTrials(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  const electionMs = 'election-timeout' in cluster ? 300 : 1_000;
  const takesMs = pick(random, [20, electionMs / 2, 2 * electionMs]);
  // A paused process cannot detect a jump of its clock, which lease reads rely on.
  const mayBlock = !('clock-drift' in cluster && timeline.some(({ fault }) => 'clock' in fault));
  const migration = {
    fails: pick(random, ['0%', '50%', '50%', '80%']),
    takes: `${takesMs}ms..${1.5 * takesMs}ms`,
    blocks: mayBlock && random.chance(500),
  };
  const tried = withHooks(document, { migration });
  if (random.chance(250)) return tried;
  const version = pick(random, [2, 3, 3]);
  const isCalm = random.chance(300);
  const attempts = Array.from({ length: random.integer(2, 6) }, (): StepDocument[] => {
    const at = random.integer(1_000, duration * 1_000 - 1_000);
    const upgrade = { on: 'leader', do: pick(random, ['activate', 'activate', 'dry-run']), version };
    const failure = { [pick(random, ['crash', 'partition'])]: 'leader' };
    const interrupts = !isCalm && cluster.replicas >= 3 && random.chance(250);
    const interruption = { at: at + random.integer(1, 100), for: random.integer(100, 900), fault: failure };
    return [{ at, fault: { upgrade } }, ...(interrupts ? [interruption] : [])];
  });
  const deploy = { at: 0, fault: { upgrade: { on: 'all', do: 'deploy', version } } };
  const others = isCalm ? [] : timeline.filter(({ fault }) => !('upgrade' in fault));
  return { ...tried, timeline: [deploy, ...attempts.flat(), ...others] };
}

/** Lets the state machine ask for stamps in a share of the scenarios. */
export function withStamps(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  return random.chance('hooks' in document.cluster ? STAMPS_PER_MILLE.withHooks : STAMPS_PER_MILLE.others)
    ? withHooks(document, { stamps: true })
    : document;
}

export function withHooks(document: ScenarioDocument, hooks: Settings): ScenarioDocument {
  const { cluster } = document;
  return { ...document, cluster: { ...cluster, hooks: { ...Object(cluster.hooks), ...hooks } } };
}
