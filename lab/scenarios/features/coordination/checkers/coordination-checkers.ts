import type { Scenario } from '../../../../model/scenario/scenario.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import { clockBoundsOf } from './clock-bounds.ts';
import type { CoordinationHistory } from './coordination-history.ts';
import { FencedLocks } from './fenced-locks.ts';
import { HoldersStop } from './holders-stop.ts';
import { LeaderWork } from './leader-work.ts';
import { LeaseExpiry } from './lease-expiry.ts';
import { MirrorsEqualStore } from './mirrors-equal-store.ts';
import { RenewalsAdmitted } from './renewals-admitted.ts';
import { WatchesEqualLog } from './watches-equal-log.ts';

/** Creates the checkers of `workload.coordination`, which all judge the history at the end of the run. */
export function coordinationCheckers(scenario: Scenario, history: CoordinationHistory): Checker[] {
  const spec = scenario.workload.coordination;
  if (spec === undefined) return [];
  const clocks = clockBoundsOf(scenario);
  // A slow clock only delays an expiry, unless it is also the clock of a holder.
  const isWithinDrift =
    Math.round(1000 * clocks.fastest) <= 1000 + spec.driftPerMille &&
    (Math.round(1000 * clocks.slowest) >= 1000 - spec.driftPerMille || spec.members === 0);
  const outcomes: Checker = {
    name: 'coordination-errors',
    property: 'The calls of a coordinator fail only with documented errors (docs/reference/coordination.md).',
    watches: [],
    get hasExamined() {
      return history.records.length > 0;
    },
    finish: () =>
      history.findViolation(outcomes.name, (record) =>
        record.kind === 'misbehaved' ? `in the participant ${record.by}, ${record.message}` : null,
      ),
  };
  const model: Checker = {
    name: 'calls-equal-model',
    property:
      'Keys, leases, locks, elections and watches answer as a sequential model does (docs/reference/coordination.md).',
    watches: [],
    get hasExamined() {
      return history.has('compared');
    },
    finish: () =>
      history.findViolation(model.name, (record) => (record.kind === 'compared' ? record.difference : null)),
  };
  return [
    ...(spec.model ? [model] : []),
    new FencedLocks(history),
    new LeaseExpiry(history, clocks),
    ...(isWithinDrift ? [new HoldersStop(history)] : []),
    new WatchesEqualLog(history, spec.historyRevisions),
    new MirrorsEqualStore(history, Math.min(clocks.slowest, 1 - spec.driftPerMille / 1000)),
    new LeaderWork(history),
    new RenewalsAdmitted(history),
    outcomes,
  ];
}
