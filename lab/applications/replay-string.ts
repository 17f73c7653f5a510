import type { EarlierRelease, RunPlan } from './plan.ts';

/**
 * The forms of the option `replay`:
 *
 * - `SEED:sRUN:ID...` is a run of the search, with the ids of its faults.
 * - `SEED:0` is the survey, and a scenario's first run. `SEED:0:N` is the scenario's run with the seed SEED + N.
 * - `SEED:RUN:ID...` is a run as release 0.4.0 planned it, and `SEED:rRUN:ID...` as 0.5.0 did.
 */
export interface Replay {
  readonly seed: number;
  readonly number: number;
  readonly ids: readonly number[];
  /** See `RunPlan.plannedAs`. */
  readonly plannedAs: EarlierRelease | undefined;
}

const MARKS = { '0.4.0': '', '0.5.0': 'r', current: 's' };

export function parseReplay(text: string): Replay {
  const [seed = 0, number = 0, ...ids] = text.split(/:[rs]?/).map(Number);
  if (number === 0 || text.includes(MARKS.current)) return { seed, number, ids, plannedAs: undefined };
  return { seed, number, ids, plannedAs: text.includes(MARKS['0.5.0']) ? '0.5.0' : '0.4.0' };
}

export function formatReplay(seed: number, plan: RunPlan): string {
  const { number, faults, scenario, plannedAs } = plan;
  if (scenario !== undefined && plan.seed !== seed) return `${seed}:0:${plan.seed - seed}`;
  return [
    seed,
    number === 0 ? number : `${MARKS[plannedAs ?? 'current']}${number}`,
    ...faults.map(({ id }) => id),
  ].join(':');
}
