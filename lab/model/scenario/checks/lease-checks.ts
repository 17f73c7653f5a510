import type { TimelineStep } from '../scenario.ts';
import type { Contradiction, PartialScenario } from './partial-scenario.ts';

/**
 * Returns the drift between a clock under this fault and an accurate clock, in thousandths. Returns 0 for
 * other kinds of fault.
 */
export function driftPerMille({ fault }: Pick<TimelineStep, 'fault'>): number {
  if (fault.kind !== 'clock') return 0;
  const { ratePerMille } = fault;
  return ratePerMille < 1000 ? 1000 - ratePerMille : 1000 - Math.floor(1_000_000 / ratePerMille);
}

/**
 * Whether the clock faults in a timeline keep the drift between any two clocks within the bound that the
 * replicas are configured with.
 */
export function staysWithinDrift(
  timeline: readonly Pick<TimelineStep, 'fault'>[],
  declaredPerMille: number,
): boolean {
  const rates = [
    1000,
    ...timeline.flatMap(({ fault }) => (fault.kind === 'clock' ? [fault.ratePerMille] : [])),
  ];
  return Math.min(...rates) * 1000 >= Math.max(...rates) * (1000 - declaredPerMille);
}

/**
 * Checks a scenario's lease settings. A workload with lease reads requires `cluster.clock-drift`, the bound
 * on clock drift. A scenario may expect a stale read only if one of its clock faults exceeds that bound.
 */
export function checkLeases(scenario: PartialScenario): Contradiction[] {
  const { clockDriftPerMille: declared, reads, expect, timeline, timelineComplete } = scenario;
  const found: Contradiction[] = [];
  if (reads === 'lease' && declared === undefined) {
    const expected = '`cluster.clock-drift` to be set, for example to 10%, because lease reads depend on it';
    found.push({ path: ['workload', 'reads'], expected });
  }
  if (expect?.staleRead !== true) return found;
  if (reads === 'linearizable') {
    found.push({
      path: ['expect', 'stale-read'],
      expected: '`reads: lease` in the workload, because only lease reads can be stale',
    });
  } else if (typeof declared === 'number' && timelineComplete) {
    if (timeline.some(({ step }) => driftPerMille(step) > declared)) return found;
    const expected = `a clock fault in the timeline that drifts by more than the declared ${declared / 10}%`;
    found.push({ path: ['expect', 'stale-read'], expected });
  }
  return found;
}
