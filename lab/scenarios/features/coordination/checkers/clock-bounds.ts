import type { Scenario } from '../../../../model/scenario/scenario.ts';

/** The extreme rates of the machines' clocks. A clock that jumps has no bounds, and a suspended one has rate 0. */
export interface ClockBounds {
  readonly slowest: number;
  readonly fastest: number;
}

export function clockBoundsOf({ timeline }: Scenario): ClockBounds {
  const rates = timeline.flatMap(({ fault }) => {
    if (fault.kind === 'suspend') return [0];
    if (fault.kind !== 'clock') return [];
    return fault.offsetMs === 0 ? [fault.ratePerMille / 1000] : [0, Number.POSITIVE_INFINITY];
  });
  return { slowest: Math.min(1, ...rates), fastest: Math.max(1, ...rates) };
}
