import { LeadershipBounds } from '../checkers/liveness/leadership-bounds.ts';
import { overloadRefused } from '../checkers/liveness/overload-refused.ts';
import { serviceChecker } from '../checkers/liveness/service-obligations.ts';
import { settlingChecker } from '../checkers/liveness/settling.ts';
import { vacuousRunChecker } from '../checkers/liveness/vacuous-run.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { Cluster } from './cluster.ts';

export const staleRead = 'stale-read';

/**
 * Lists the properties that the run itself checks for this scenario, in addition to those of the checkers.
 */
export function expectationsOf({ expect, timeline }: Scenario): { name: string; property: string }[] {
  return [
    { name: 'no-failure', property: 'No replica stops by itself, and nothing throws unexpectedly.' },
    {
      name: serviceChecker,
      property: 'While a quorum is healthy and connected, clients are served, even during faults.',
    },
    { name: vacuousRunChecker, property: 'Clients are served, and every fault has a target to affect.' },
    {
      name: 'recovery-within',
      property: `Within ${expect.recoveryWithinMs} ms after the last fault clients are served, and all replicas agree.`,
    },
    ...(timeline.some(({ fault }) => fault.kind === 'close')
      ? [
          {
            name: Cluster.closes,
            property: 'A replica that is asked to close does so in time, and its process exits.',
          },
        ]
      : []),
    ...(timeline.some(({ fault }) => fault.kind === 'membership')
      ? [
          {
            name: Cluster.membership,
            property:
              'A membership change that is reported as complete is applied and committed, and no valid change is refused.',
          },
          {
            name: Cluster.membershipWithin,
            property: 'Every membership change that the operator requests completes in time.',
          },
        ]
      : []),
    ...(expect.newLeaderWithinMs === null
      ? []
      : [
          {
            name: LeadershipBounds.newLeader,
            property: `A majority that loses its leader elects a new one within ${expect.newLeaderWithinMs} ms.`,
          },
        ]),
    ...(expect.stepDownWithinMs === null
      ? []
      : [
          {
            name: LeadershipBounds.stepDown,
            property: `A leader cut off from the majority steps down within ${expect.stepDownWithinMs} ms.`,
          },
        ]),
    ...(expect.staleRead
      ? [
          {
            name: staleRead,
            property: 'A clock that drifts beyond the configured bound causes a stale lease read.',
          },
        ]
      : []),
    ...(expect.settlesWithinMs === null
      ? []
      : [
          {
            name: settlingChecker,
            property: `Within ${expect.settlesWithinMs} ms after a fault starts or ends, one leader is stable and serves clients until the faults change again.`,
          },
        ]),
    ...(expect.overloadRefused
      ? [
          {
            name: overloadRefused,
            property:
              'Under overload, some requests are refused immediately as overloaded and the rest are served.',
          },
        ]
      : []),
    ...(expect.unavailableAtMostMs === null
      ? []
      : [
          {
            name: 'unavailable-at-most',
            property: `Clients never wait longer than ${expect.unavailableAtMostMs} ms with nothing acknowledged.`,
          },
        ]),
  ];
}
