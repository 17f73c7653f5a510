import type { FailoverSpec } from '../../../model/scenario/feature-specs.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { percentage, section } from '../../../model/scenario/settings.ts';
import { BY_TIMEOUT } from '../../generators/document.ts';

export const failover = section({
  'crashes-reported': percentage()
    .prefault('100%')
    .describe(
      'The probability that a replica gets a report of a peer whose process has ended. `0%` makes the replicas wait for an election timeout. A power loss is not reported. With `network.tcp`, the transport decides instead.',
    ),
  'cuts-reported': percentage()
    .prefault('0%')
    .describe(
      'The probability that a replica gets a false report that a peer is gone when a partition separates them.',
    ),
  disabled: percentage()
    .prefault('0%')
    .describe('The share of processes that start with `fastFailover: false`.'),
  'without-leases': percentage()
    .prefault('0%')
    .describe(
      'The share of processes that start without `cluster.clock-drift`, and so with read leases off.',
    ),
})
  .transform(
    (given): FailoverSpec => ({
      crashesReportedPerMille: given['crashes-reported'],
      cutsReportedPerMille: given['cuts-reported'],
      disabledPerMille: given.disabled,
      withoutLeasesPerMille: given['without-leases'],
    }),
  )
  .optional()
  .describe(
    'The reports of lost peers that the simulator gives the replicas, which then fail over without an election timeout. By default, they fail over as real processes do.',
  );

/** The failover of a scenario that has no `cluster.failover`. The parser leaves that unset, to show that it is not written. */
export const defaultFailover = failover.parse({}) as FailoverSpec;

/** Makes the replicas fail over by timeout, unless the scenario has its own `cluster.failover`. */
export function withFailoverByTimeout(scenario: Scenario): Scenario {
  const { cluster } = scenario;
  return { ...scenario, cluster: { ...cluster, failover: cluster.failover ?? failover.parse(BY_TIMEOUT) } };
}
