import { atFailover } from '../../generators/aims.ts';
import type { Feature } from '../contract.ts';
import { withFailover } from './generate.ts';
import { failover } from './settings.ts';
import { SimulatedFailover } from './simulated-failover.ts';

/** `cluster.failover`: reports of lost peers, on which replicas fail over without an election timeout. */
export const failoverFeature: Feature = {
  name: 'failover',
  settings: { cluster: { failover }, listedBefore: 'snapshots' },
  findConflicts({ written, reads }) {
    if (reads !== 'lease' || !failover.safeParse(written.cluster.failover).data?.withoutLeasesPerMille)
      return [];
    const expected =
      'no `cluster.failover.without-leases`, because a replica without leases refuses lease reads';
    return [{ path: ['workload', 'reads'], expected }];
  },
  generate: withFailover,
  isUsed: ({ cluster }) => 'failover' in cluster,
  focusPerMille: 25,
  aim: atFailover,
  situations: {
    'src/raft/election/failover.js': {
      'a replica is notified of a lost peer': 'export function onPeerLost(',
      'a replica that reports its leader lost has promised not to vote': [
        'if (!mayCampaign(state) || isStorageStalled(state)',
        'now < state.silentUntil',
      ],
      'refused pre-votes are repeated': [
        "if (state.role === 'pre-candidate')",
        'state.votes.some(({ granted }) => !granted)',
      ],
    },
  },
  notOnProcesses: ({ cluster }) => ({
    '`cluster.failover`: the TCP transport reports lost peers, and all replicas have the same options':
      cluster.failover !== undefined,
  }),
  simulate: ({ scenario, cluster }) => new SimulatedFailover(cluster.network, scenario),
};
