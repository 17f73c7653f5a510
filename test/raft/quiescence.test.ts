import { describe, expect, test } from 'vitest';
import type { Message } from '../../src/raft/message.ts';
import type { RaftOptions } from '../../src/raft/options.ts';
import { idleStateOf } from '../../src/raft/quiescence.ts';
import { isInContact, isSilent } from '../../src/raft/replication/presence.ts';
import { heartbeatResponse, requestVote } from '../support/messages.ts';
import type { Cluster } from './cluster.ts';
import { clusterWithLeader } from './cluster-with-leader.ts';
import { configurationEntry, memberOf, votersOf } from './sample-log.ts';
import { Single } from './single.ts';

const HOUR = 3_600_000;

/** Returns a cluster led by n1 in which all replicas have been quiescent for an hour. */
function quiescentCluster(options: Partial<RaftOptions> = {}): Cluster {
  const cluster = clusterWithLeader(options);
  const idle = idleStateOf(cluster.core('n1').state);
  if (idle === null) throw new Error('the leader is not idle');
  for (const replica of cluster.replicas) {
    const now = cluster.timeOf(replica);
    if (replica.id === 'n1') replica.core?.quiesce(now);
    else replica.core?.quiesceUnder(now, 'n1', idle);
    cluster.drain(replica);
  }
  cluster.run(HOUR);
  expect(cluster.replicas.map(({ core }) => core?.state.rests)).toEqual([true, true, true]);
  return cluster;
}

describe('after an hour of quiescence (an idle group with heartbeats suspended)', () => {
  test("the leader detects a crashed follower as quickly as in an active group, even if that follower's last read ended the quiescence", () => {
    const cluster = quiescentCluster();
    cluster.read('n3');
    cluster.crash('n3');
    cluster.run(400);
    const { state } = cluster.core('n1');
    expect(isSilent(state, memberOf('n3'))).toBe(false);
    cluster.run(400);
    expect(isSilent(state, memberOf('n3'))).toBe(true);
    expect(isInContact(state, memberOf('n3'))).toBe(false);
    expect(isInContact(state, memberOf('n2'))).toBe(true);
  });

  test('a leader whose disk fills up transfers leadership as quickly as in an active group', () => {
    const cluster = quiescentCluster();
    cluster.diskSpace('n1', 0);
    cluster.run(3000);
    expect(cluster.leaders.map(({ id }) => id)).not.toEqual(['n1']);
    expect(cluster.leaders).toHaveLength(1);
  });
});

test('an idle follower that resumes its suspended timers still refuses to vote for the minimum election timeout after its last heartbeat', () => {
  const n1 = new Single({ appliedIndex: 1, options: { clockGapMs: 1_000_000, fastFailover: false } });
  const heartbeat = (round: number) =>
    ({ kind: 'Heartbeat', term: 1, round, leaderCommit: 1, freshness: null }) as const;
  n1.now = 1000;
  n1.receive('n2', heartbeat(1));
  expect(n1.core.quiesceUnder(1000, 'n2', { term: 1, index: 1 })).toBe(true);
  n1.now = 5000;
  n1.takeSent();
  n1.receive('n2', heartbeat(2));
  expect(n1.takeSent()).toMatchObject([{ kind: 'HeartbeatResponse', promiseMs: 500 }]);
  // The follower wakes because no host heartbeat has arrived from its leader's host for 500 ms.
  n1.core.wake(5010, 500);
  n1.drain();
  const request = requestVote({ term: 2, lastLog: [1, 1] });
  n1.now = 5499;
  n1.receive('n3', request);
  expect(n1.state.hardState.term).toBe(1);
  n1.now = 5500;
  n1.receive('n3', request);
  expect(n1.state.hardState.term).toBe(2);
});

test('a leader does not quiesce while a member with a wiped disk has yet to replace its old identity', () => {
  const leaderOf = (learners: readonly ReturnType<typeof memberOf>[]): Single => {
    const configuration = { ...votersOf('n1', 'n2', 'n3'), learners };
    const n1 = new Single({ entries: [configurationEntry(configuration)] }).lead();
    return n1.receive('n2', heartbeatResponse({ term: 2, round: 1, matchIndex: 2 }));
  };
  expect(idleStateOf(settled(leaderOf([])))).toEqual({ term: 2, index: 2 });
  expect(idleStateOf(settled(leaderOf([{ ...memberOf('n3'), incarnation: 'another' }])))).toBeNull();
});

function settled(one: Single): Single['state'] {
  for (const index of [1, 2]) {
    one.core.applied(one.now, index);
    one.drain();
  }
  return one.state;
}

test('a quiescent leader checks a report that its peers are gone, and so can still hand over if it was false', () => {
  const cluster = quiescentCluster();
  const leader = cluster.replica('n1');
  for (const peer of ['n2', 'n3']) cluster.core('n1').peerLost(cluster.timeOf(leader), peer);
  cluster.drain(leader);
  cluster.run(1000);
  expect(cluster.transfer('n1')).toMatchObject({ accepted: true });
});

test('a leader can quiesce again without a peer that is really gone', () => {
  const cluster = quiescentCluster();
  const leader = cluster.replica('n1');
  cluster.crash('n3');
  cluster.core('n1').peerLost(cluster.timeOf(leader), 'n3');
  cluster.drain(leader);
  cluster.run(1000);
  expect(idleStateOf(cluster.core('n1').state)).not.toBe(null);
});

const vote = { term: 9, lastLogIndex: 0, lastLogTerm: 0, leadershipTransfer: false } as const;

test.each<[string, Message]>([
  ['a pre-vote request', { ...vote, kind: 'RequestPreVote' }],
  ['a vote request', { ...vote, kind: 'RequestVote' }],
  ['a join request', { kind: 'JoinRequest', address: memberOf('n3').address, metadata: {}, lastLogIndex: 2 }],
])('a quiescent leader wakes for %s, because the sender is looking for a leader', (_name, message) => {
  const cluster = quiescentCluster();
  const [leader] = cluster.leaders;
  if (leader === undefined) throw new Error('there is no leader');
  const core = cluster.core(leader.id);
  const { self, group, clusterId } = core.state;
  core.receive(cluster.timeOf(leader), {
    clusterId,
    group,
    from: cluster.core('n3').state.self,
    to: self,
    message,
  });
  expect(core.state.rests).toBe(false);
});
