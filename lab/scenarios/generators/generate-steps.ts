import { triggers } from '../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { Settings, StepDocument } from './document.ts';
import { type Family, pick } from './families.ts';

/** The properties of a scenario that constrain the random faults generated for it. */
export interface StepLimits {
  readonly replicas: number;
  /** The scenario's duration in seconds, an integer. */
  readonly duration: number;
  /** The earliest start of a fault. Default: 0. */
  readonly fromMs?: number;
  /** The fault generators to choose from. The cluster must have enough replicas for each. */
  readonly families: readonly Family[];
  /**
   * The cluster's election timeout. If set, most faults last 0.6 to 2.5 times this long. Otherwise a fault
   * lasts any time up to the maximum for its kind.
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
 * Generates a second fault that starts within 500 ms after an instantaneous one. After a disk fault, the
 * second is a power loss, which reveals any data that the disk failed to store. After any other step, such as
 * a membership change or leadership transfer, it is a random fault that hits while the operation is in
 * progress.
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
 * Returns two faults: `step` applied to the leader, and a partition that cuts the leader off from the others.
 * The leader then learns nothing of what the others do, apart from messages already in flight. The two faults
 * end independently, so the leader may be reachable again while `step` still affects it.
 */
function withLeaderIsolated(
  random: SimulatedRandom,
  { duration }: StepLimits,
  step: StepWithDuration,
): StepDocument[] {
  const { burst: _, when: __, every: ___, times: ____, ...baseFault } = step.fault;
  // Start the partition that isolates the leader together with the fault in `step`, or at most 500 ms later.
  // Both select their target as `leader`, and that selector no longer finds a replica once the leader has
  // stopped responding.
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
  const { replicas, duration, families: applicable } = limits;
  // Half of the time, pick the kind of fault (such as `crash`) first, and then one of its variants. Always
  // picking among all variants would favour the kinds that have many.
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
  const at = random.integer(limits.fromMs ?? 0, duration * 1_000 - 1);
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
    // Make the fault last 0.6 to 2.5 election timeouts. Some faults are then too short for a new leader to be
    // elected, and others long enough for a new leader to serve for a while.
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
