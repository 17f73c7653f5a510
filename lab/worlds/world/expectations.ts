import { hasFault } from '../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import { LeadershipBounds } from '../checkers/liveness/leadership-bounds.ts';
import { overloadRefused } from '../checkers/liveness/overload-refused.ts';
import { serviceChecker } from '../checkers/liveness/service-obligations.ts';
import { settlingChecker } from '../checkers/liveness/settling.ts';
import { vacuousRunChecker } from '../checkers/liveness/vacuous-run.ts';
import { Cluster } from './cluster.ts';

export const staleRead = 'stale-read';
export const eventsAtMost = 'events-at-most';

/** The checkers behind the keys of `expect`. `log-bounded` checks `log-at-most` and `disk-at-most`. */
export const checkersOfExpect: readonly string[] = [
  'new-leader-within',
  'step-down-within',
  'recovery-within',
  'unavailable-at-most',
  'settles-within',
  'storage-reopened',
  'steps-aside',
  'damage-repaired',
  'stale-read',
  'snapshot-resumed',
  'memory-bounded',
  'telemetry',
  'overload-refused',
  'rate-recovers',
  'majority-serves-within',
  'refusals-have-causes',
  'membership-within',
  'events-at-most',
  'log-bounded',
];

/** Maps the name of each property to its description, or to false if the scenario does not check it. */
export type Properties = Readonly<Record<string, string | false>>;

export interface CheckedFeature {
  /** Lists the properties whose violations the feature reports itself, without a `Checker`. */
  properties?(scenario: Scenario): Properties;
}

/**
 * Lists the names and descriptions of the properties that the scenario runner verifies itself for this
 * scenario, such as recovery time. The `Checker` objects list theirs separately.
 */
export function expectationsOf(
  scenario: Scenario,
  features: readonly CheckedFeature[],
): { name: string; property: string }[] {
  const { expect, timeline } = scenario;
  const changesMembers = timeline.some(
    ({ fault }) =>
      fault.kind === 'membership' || (fault.kind === 'group' && ['leave', 'demote'].includes(fault.action)),
  );
  const properties: Properties = {
    'no-failure': 'No replica stops by itself, and nothing throws unexpectedly.',
    [serviceChecker]: 'While a quorum is healthy and connected, clients are served, even during faults.',
    [vacuousRunChecker]: 'Clients are served, and every fault has a target to affect.',
    'recovery-within': `Within ${expect.recoveryWithinMs} ms after the last fault clients are served, and all replicas agree.`,
    ...Object.assign({}, ...features.map((feature) => feature.properties?.(scenario))),
    [Cluster.closes]:
      hasFault(scenario, 'close') &&
      'A replica that is asked to close does so in time, and its process exits.',
    [Cluster.membership]:
      changesMembers &&
      'A membership change that is reported as complete is applied and committed, and no valid change is refused.',
    [Cluster.membershipWithin]:
      changesMembers && 'Every membership change that the operator requests completes in time.',
    [LeadershipBounds.newLeader]:
      expect.newLeaderWithinMs !== null &&
      `A majority that loses its leader elects a new one within ${expect.newLeaderWithinMs} ms.`,
    [LeadershipBounds.stepDown]:
      expect.stepDownWithinMs !== null &&
      `A leader cut off from the majority steps down within ${expect.stepDownWithinMs} ms.`,
    [staleRead]:
      expect.staleRead && 'A clock that drifts beyond the configured bound causes a stale lease read.',
    [settlingChecker]:
      expect.settlesWithinMs !== null &&
      `Within ${expect.settlesWithinMs} ms after a fault starts or ends, one leader is stable and serves clients until the faults change again.`,
    [overloadRefused]:
      expect.overloadRefused &&
      'Under overload, some requests are refused immediately as overloaded and the rest are served.',
    [eventsAtMost]:
      expect.eventsAtMost !== undefined && `A simulated run ends within ${expect.eventsAtMost} events.`,
    'unavailable-at-most':
      expect.unavailableAtMostMs !== null &&
      `Clients never wait longer than ${expect.unavailableAtMostMs} ms with nothing acknowledged.`,
  };
  return Object.entries(properties).flatMap(([name, property]) => (property ? [{ name, property }] : []));
}
