import { triggers } from '../scenario/fault-settings.ts';
import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { Settings, StepDocument } from './candidate.ts';
import { type Family, families, pick } from './families.ts';

/** The properties of a scenario that constrain its generated steps. */
export interface StepLimits {
  readonly replicas: number;
  /** The scenario's duration in seconds, an integer. */
  readonly duration: number;
  /** The fault families to choose from. Default: all that the cluster is large enough for. */
  readonly families?: readonly Family[];
  /**
   * If set, most faults last from about one to a few times this election timeout. By default, a fault lasts
   * any time up to its family's maximum.
   */
  readonly electionMs?: number;
}

type StepWithDuration = StepDocument & { readonly for: number };

const lasts = (step: StepDocument): step is StepWithDuration => step.for !== undefined;

/** Generates a random fault, and sometimes a second one that is timed to make the first more dangerous. */
export function generateSteps(random: SimulatedRandom, limits: StepLimits): StepDocument[] {
  const step = generateStep(random, limits);
  const isFailedDisk = step.for === undefined && 'disk' in step.fault;
  if (limits.replicas < 3 || !random.chance(isFailedDisk ? 600 : 300)) return [step];
  return lasts(step) ? withLeaderIsolated(random, limits, step) : [step, soonAfter(random, limits, step)];
}

/**
 * Generates a fault within 500 ms after an instantaneous step. After an operator's request, a random fault
 * hits the operation while it is in progress. After a disk fault, a power loss exposes the data that the disk
 * has lost.
 */
function soonAfter(
  random: SimulatedRandom,
  limits: StepLimits,
  { at: before, fault: { disk } }: StepDocument,
): StepDocument {
  const at = Math.min(before + random.integer(0, 500), limits.duration * 1_000 - 2);
  if (disk !== undefined) return { at, for: 1, fault: { crash: { on: 'all', power: true } } };
  const { for: lasts, fault } = generateStep(random, limits);
  return lasts === undefined
    ? { at, fault }
    : { at, for: Math.min(lasts, limits.duration * 1_000 - at), fault };
}

/**
 * Aims `step` at the leader, and also partitions the leader from the others. The leader then misses what
 * happens in the meantime, apart from messages already in flight. The two faults end independently, so the
 * leader may be reachable again while it is still faulty.
 */
function withLeaderIsolated(
  random: SimulatedRandom,
  { duration }: StepLimits,
  step: StepWithDuration,
): StepDocument[] {
  const { burst: _, when: __, every: ___, times: ____, ...baseFault } = step.fault;
  // The `leader` selector cannot find a replica that has stopped responding, so the partition starts first,
  // or soon after the fault.
  const at = step.at + (random.chance(500) ? 0 : random.integer(0, Math.min(step.for, 500)));
  const isolatedForMs = Math.min(random.integer(500, 3_500), duration * 1_000 - at);
  return [
    { at, for: isolatedForMs, fault: { partition: 'leader' } },
    { ...step, fault: retarget('leader', baseFault) },
  ];
}

/** Returns the same fault with `selector` as its target. */
function retarget(selector: string, faultSettings: Settings): Settings {
  return Object.fromEntries(
    Object.entries(faultSettings).map(([name, value]) => {
      if (typeof value !== 'object' || value === null) return [name, selector];
      return [name, 'on' in value ? { ...value, on: selector } : value];
    }),
  );
}

/** Generates one random fault. */
export function generateStep(random: SimulatedRandom, limits: StepLimits): StepDocument {
  const { replicas, duration, families: given } = limits;
  const applicable = given ?? families.filter(({ replicasMin }) => replicas >= replicasMin);
  // Half of the time, choose by fault name first. Otherwise the names with many variants would crowd out the
  // rest.
  const anyFamily = pick(random, applicable);
  const name = random.chance(500)
    ? anyFamily.name
    : pick(random, [...new Set(applicable.map((family) => family.name))]);
  const { longestMs, generate } =
    name === anyFamily.name
      ? anyFamily
      : pick(
          random,
          applicable.filter((family) => family.name === name),
        );
  const at = random.integer(0, duration * 1_000 - 1);
  const faultSettings = { [name]: generate(random, replicas) };
  const event = random.chance(200) ? { when: pick(random, triggers) } : null;
  const fault = {
    // Sometimes add a burst of writes, because logs diverge by more than a few entries only if many writes
    // are pending.
    ...(random.chance(250) ? { burst: random.integer(5, 80) } : {}),
    ...event,
    ...(event !== null && random.chance(500) ? retarget('it', faultSettings) : faultSettings),
  };
  const remainingMs = duration * 1_000 - at;
  const lasts = longestMs === null ? null : sampleDuration(random, longestMs, limits);
  const repetition = random.chance(300) ? sampleRepetition(random, lasts ?? 0, remainingMs) : {};
  return {
    at,
    ...(lasts === null ? {} : { for: Math.max(1, Math.min(lasts, remainingMs)) }),
    fault: { ...repetition, ...fault },
  };
}

function sampleDuration(random: SimulatedRandom, longestMs: number, { electionMs }: StepLimits): number {
  if (electionMs !== undefined && random.chance(700)) {
    // Cover both cases: too short to elect a new leader, and long enough for a new leader to serve for a
    // while.
    return Math.round((electionMs * random.integer(60, 250)) / 100);
  }
  return random.integer(50, longestMs);
}

/**
 * Returns settings that repeat a fault, because a single injection rarely hits the moment at which it does
 * harm.
 */
function sampleRepetition(random: SimulatedRandom, lasts: number, remainingMs: number): Settings {
  const every = lasts + random.integer(100, 1_000);
  const times = Math.min(random.integer(2, 7), Math.floor(remainingMs / every));
  return times < 2 ? {} : { every: `${every}ms`, times };
}
