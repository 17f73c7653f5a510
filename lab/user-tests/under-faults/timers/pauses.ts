import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';

/** The time that passes after a command of a case without a cluster. It stays with its command when others are removed. */
export interface Pause {
  readonly ms: number;
  /** If a timer is pending, this fraction of the time until the next one passes instead. */
  readonly shareOfTimer?: number;
}

export const NO_PAUSE: Pause = { ms: 0 };

const DAY_MS = 86_400_000;
export const PAUSE_MAX_MS = 400 * DAY_MS;
/** Each case has one of these limits, because a case in which everything expires cannot fill its tables. */
const LIMITS_MS = [1_000, 600_000, 2 * DAY_MS, PAUSE_MAX_MS, PAUSE_MAX_MS];
/** Each case has one of these rates of pauses, and one of pauses that depend on a timer. */
const PAUSES_PER_MILLE = [200, 500, 900];
const RELATIVE_PER_MILLE = [0, 300, 700];
/** Halfway lets a renewal outlast the old deadline. The others meet the deadline from both sides. */
const SHARES_OF_TIMER = [0.5, 0.5, 0.99, 1, 1, 1.5];
const RESOLUTION = 1_000_000;

/**
 * Yields the pauses of one case. Each order of magnitude is equally likely.
 *
 * @param hasAllKinds - Whether the case has pauses of every length and kind, and not a random selection.
 */
export function* drawPauses(random: SimulatedRandom, hasAllKinds: boolean): Generator<Pause, never> {
  const pick = (items: readonly number[]): number => items[random.integer(0, items.length)] as number;
  const [limitMs, pauses, relative] = hasAllKinds
    ? [PAUSE_MAX_MS, 500, 300]
    : [pick(LIMITS_MS), pick(PAUSES_PER_MILLE), pick(RELATIVE_PER_MILLE)];
  while (true) {
    const ms = Math.round(limitMs ** (random.integer(0, RESOLUTION) / RESOLUTION));
    if (!random.chance(pauses)) yield NO_PAUSE;
    else yield random.chance(relative) ? { ms, shareOfTimer: pick(SHARES_OF_TIMER) } : { ms };
  }
}

/** @param untilTimerMs - The time until the next timer is due, or null if none is pending. */
export function lengthOf({ ms, shareOfTimer }: Pause, untilTimerMs: number | null): number {
  if (shareOfTimer === undefined || untilTimerMs === null || untilTimerMs > PAUSE_MAX_MS) return ms;
  return Math.max(0, Math.ceil(untilTimerMs * shareOfTimer));
}

/** All instances of a case apply the same bytes, and so get the same pauses, wherever they begin. */
export const pausesOfCommands: WeakMap<Uint8Array, Pause> = new WeakMap();
