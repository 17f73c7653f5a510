import type { RunPlan } from './plan.ts';

/**
 * The forms of the option `replay`:
 *
 * - `SEED:rRUN:ID...` is a run of the search, with the ids of its faults.
 * - `SEED:0` is the survey, and a scenario's first run. `SEED:0:N` is the scenario's run with the seed SEED + N.
 * - `SEED:RUN:ID...` is a run as release 0.4.0 planned it.
 */
export interface Replay {
  readonly seed: number;
  readonly number: number;
  readonly ids: readonly number[];
  /** See `RunPlan.isLegacy`. */
  readonly isLegacy: boolean;
}

export function parseReplay(text: string): Replay {
  const [seed = 0, number = 0, ...ids] = text.split(/:r?/).map(Number);
  return { seed, number, ids, isLegacy: number > 0 && !text.includes('r') };
}

export function formatReplay(seed: number, plan: RunPlan): string {
  const { number, faults, scenario, isLegacy } = plan;
  if (scenario !== undefined && plan.seed !== seed) return `${seed}:0:${plan.seed - seed}`;
  return [seed, number === 0 || isLegacy ? number : `r${number}`, ...faults.map(({ id }) => id)].join(':');
}
