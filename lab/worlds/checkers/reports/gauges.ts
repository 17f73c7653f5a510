import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { Metrics } from '../../../../src/metrics/catalogue.ts';
import type { RaftState } from '../../../../src/raft/state.ts';

/** A reported value, and the value that is expected. */
export type Claim = readonly [
  what: string,
  reported: unknown,
  expected: unknown,
  orMore?: 'or more' | undefined,
];

/** Compares the status and the gauges of a running node with each other, and with the state of its core. */
export function gaugesOf(state: RaftState, status: NodeStatus, metrics: Metrics): Claim[] {
  const { role, leader, progress, receiving, now } = state;
  const { configuration, quorum, peers } = status;
  const field = <Name extends keyof NodeStatus>(name: Name, expected: NodeStatus[Name]): Claim => [
    `status().${name}`,
    status[name],
    expected,
  ];
  const gauge = (name: keyof Metrics, expected: number | boolean | null): Claim => [
    name,
    metrics[name],
    typeof expected === 'boolean' ? Number(expected) : expected,
  ];
  const ids = (list: readonly { readonly id: string }[]): string => list.map(({ id }) => id).join();
  const answering = peers.filter(({ contactMsAgo }) => contactMsAgo !== null);
  const inContact = answering.filter(
    ({ contactMsAgo }) => (contactMsAgo ?? 0) < state.options.electionTimeoutMinMs,
  );
  const isAlone = (id: string): boolean => peers.filter((peer) => peer.id === id).length === 1;
  const transfers = progress.filter(({ transfer }) => transfer !== null).length;
  return [
    field('state', 'running'),
    field('role', role),
    field('term', state.hardState.term),
    field('boot', state.self.boot),
    field('incarnation', state.self.incarnation),
    field('clusterId', state.clusterId),
    field('commitIndex', state.commitIndex),
    field('lastIndex', state.log.lastIndex),
    field('durableIndex', state.durable.index),
    field('floorIndex', state.log.floorIndex),
    ['status().snapshot.index', status.snapshot?.index, state.snapshot?.index],
    ['status().leader.id', status.leader?.id ?? leader?.id, leader?.id],
    ['status().change.id', status.change?.id, state.change?.changeId],
    ['status().peers', ids(peers), ids(progress.map(({ member }) => member))],
    [
      'the peers with a contactMsAgo',
      answering.length,
      progress.filter((one) => one.contactAt !== null).length,
    ],
    ['being ready without a leader', status.notReady === null && leader === null, false],
    ['being ready with a damaged log', status.notReady === null && status.damage !== null, false],
    ['a reason about a missing leader', status.notReady?.startsWith('no leader') === true, leader === null],
    [
      'the peers in quorum.missing that have just answered',
      ids(quorum.missing.filter(({ id }) => isAlone(id) && inContact.some((peer) => peer.id === id))),
      '',
    ],
    [
      'a follower without a quorum',
      role === 'follower' && state.leaderHeardAt === now && !quorum.reachable && leader !== null,
      false,
    ],
    gauge('raft_running', true),
    gauge('raft_is_leader', role === 'leader'),
    gauge('raft_leader_known', leader !== null),
    gauge('raft_term', status.term),
    gauge('raft_last_index', status.lastIndex),
    gauge('raft_durable_index', status.durableIndex),
    gauge('raft_commit_index', status.commitIndex),
    gauge('raft_applied_index', status.appliedIndex),
    gauge('raft_floor_index', status.floorIndex),
    gauge('raft_sessions', status.sessions),
    gauge('raft_snapshot_index', status.snapshot?.index ?? 0),
    gauge('raft_snapshot_transfers', transfers),
    gauge('raft_snapshot_receiving', receiving !== null),
    gauge('raft_membership_changing', status.change !== null),
    gauge('raft_membership_joint', configuration.outgoing.length > 0),
    gauge('storage_nearly_full', status.disk?.nearlyFull === true),
    ['raft_peer_match_lag.length', metrics.raft_peer_match_lag.length, peers.length],
    ['raft_peer_contact_age_seconds.length', metrics.raft_peer_contact_age_seconds.length, answering.length],
    ['raft_peer_snapshot_size_bytes.length', metrics.raft_peer_snapshot_size_bytes.length, transfers],
    [
      'raft_quorum_confirmed_age_seconds being set',
      metrics.raft_quorum_confirmed_age_seconds !== null,
      role === 'leader' && !state.rests && state.quorumConfirmedAt !== null,
    ],
    ['raft_proposals_pending', metrics.raft_proposals_pending, 0, 'or more'],
    ['raft_reads_pending', metrics.raft_reads_pending, 0, 'or more'],
    ['raft_requests_pending', metrics.raft_requests_pending, 0, 'or more'],
    [
      'proposal latency samples',
      metrics.raft_proposal_latency_seconds.count,
      metrics.raft_proposals_succeeded_total,
    ],
    ['read latency samples', metrics.raft_read_latency_seconds.count, metrics.raft_reads_succeeded_total],
  ];
}
