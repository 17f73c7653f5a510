import { type SimulatedAs, VERSIONS_MARK } from '../support/simulated-as.ts';
import type { EarlierRelease, RunPlan } from './plan.ts';

/**
 * The forms of the option `replay`:
 *
 * - `SEED:sRUN:ID...` is a run of the search, with the ids of its faults.
 * - `SEED:0` is the survey, and a scenario's first run. `SEED:0:N` is the scenario's run with the seed SEED + N.
 * - With a `scenario`, releases after 0.9.0 put `t` before the run's number instead, as in `SEED:tRUN:ID...` and `SEED:t0`.
 * - With `previous`, releases after 0.10.0 append `VERSIONS_MARK`.
 * - `SEED:RUN:ID...` is a run as release 0.4.0 planned it, and `SEED:rRUN:ID...` as 0.5.0 did.
 *
 * A string needs no fingerprint, because every replay that passes has a warning.
 */
export interface Replay {
  readonly seed: number;
  readonly number: number;
  readonly ids: readonly number[];
  /** See `RunPlan.plannedAs`. */
  readonly plannedAs: EarlierRelease | undefined;
  /** A test without `scenario` and `previous` prints the same strings as it did in 0.9.0, and runs as it did then. */
  readonly simulatedAs: SimulatedAs;
}

const MARKS = { '0.4.0': '', '0.5.0': 'r', current: 's' };
const SCENARIO_MARK = 't';

export function parseReplay(text: string): Replay {
  const [seed = 0, number = 0, ...ids] = text
    .replace(VERSIONS_MARK, '')
    .split(/:[rst]?/)
    .map(Number);
  const hasScenario = text.includes(SCENARIO_MARK);
  const unmarkedAs = hasScenario ? '0.10.0' : '0.9.0';
  const simulatedAs = text.endsWith(VERSIONS_MARK) ? 'current' : unmarkedAs;
  if (number === 0 || hasScenario || text.includes(MARKS.current))
    return { seed, number, ids, plannedAs: undefined, simulatedAs };
  return { seed, number, ids, plannedAs: text.includes(MARKS['0.5.0']) ? '0.5.0' : '0.4.0', simulatedAs };
}

export function formatReplay(
  seed: number,
  plan: RunPlan,
  simulatedAs: SimulatedAs,
  test: { readonly scenario?: unknown; readonly previous?: unknown },
): string {
  const { number, faults, scenario, plannedAs } = plan;
  const usualMark = number === 0 ? '' : MARKS[plannedAs ?? 'current'];
  const mark = test.scenario !== undefined && simulatedAs !== '0.9.0' ? SCENARIO_MARK : usualMark;
  const ids = scenario !== undefined && plan.seed !== seed ? [plan.seed - seed] : faults.map(({ id }) => id);
  const end = test.previous !== undefined && simulatedAs === 'current' ? VERSIONS_MARK : '';
  return `${[seed, `${mark}${number}`, ...ids].join(':')}${end}`;
}
