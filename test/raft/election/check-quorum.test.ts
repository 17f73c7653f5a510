import { describe, expect, test } from 'vitest';
import type { Envelope, HeartbeatResponse } from '../../../src/raft/message.ts';
import { heartbeatResponse, requestVote } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voteRequest = (term: number) => requestVote({ term, lastLog: [99, term - 1] });
const responseTo = (round: number, term = 2): HeartbeatResponse =>
  heartbeatResponse({ term, round, matchIndex: 2 });

describe('the hold-off in which a follower does not vote after contact with a leader (dissertation 4.2.3)', () => {
  test('a follower ignores RequestVote and its term for the minimum election timeout after a heartbeat', () => {
    const n1 = new Single();
    n1.now = 700;
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null }).takeSent();
    n1.now = 1199;
    n1.receive('n3', voteRequest(5));
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.hardState.term).toBe(1);
    expect(n1.state.drops).toEqual({ 'promised-to-leader': 1 });
    n1.now = 1200;
    n1.receive('n3', voteRequest(5)).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: true }]);
  });

  test('the hold-off continues even if another message reveals a higher term', () => {
    const n1 = new Single();
    n1.now = 700;
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null });
    n1.receive('n3', { kind: 'VoteResponse', term: 4, granted: false });
    expect(n1.state.hardState.term).toBe(4);
    expect(n1.state.leader).toBe(null);
    n1.receive('n3', voteRequest(5));
    expect(n1.state.hardState.term).toBe(4);
    expect(n1.state.drops['promised-to-leader']).toBe(1);
  });

  test('a leader ignores the higher term in a RequestVote from a non-member', () => {
    const n1 = new Single().lead();
    n1.receive('n9', voteRequest(50));
    expect(n1.state.role).toBe('leader');
    expect(n1.state.hardState.term).toBe(2);
  });

  test('a heartbeat response reports the remaining hold-off time in promiseMs', () => {
    const n1 = new Single({ options: { fastFailover: false } });
    n1.receive('n2', { kind: 'Heartbeat', term: 2, round: 1, leaderCommit: 0, freshness: null });
    n1.now = 120;
    n1.persistAll();
    expect(n1.takeSent()).toMatchObject([{ kind: 'HeartbeatResponse', round: 1, promiseMs: 380 }]);
  });

  test('without CheckQuorum there is no hold-off, and the follower votes in the higher term', () => {
    const n1 = new Single({ options: { checkQuorum: false } });
    n1.now = 700;
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null });
    expect(n1.takeSent()).toMatchObject([{ kind: 'HeartbeatResponse', promiseMs: 0 }]);
    n1.receive('n3', voteRequest(5)).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: true }]);
  });
});

describe('the hold-off in which a replica does not vote after startup', () => {
  test("a replica grants no vote or pre-vote, and ignores the request's term, for the minimum election timeout", () => {
    const n1 = new Single();
    n1.now = 499;
    n1.receive('n2', voteRequest(5));
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.hardState.term).toBe(1);
    n1.receive('n2', { kind: 'RequestPreVote', term: 5, lastLogIndex: 9, lastLogTerm: 4 });
    expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 1, granted: false }]);
    n1.now = 500;
    n1.receive('n2', voteRequest(5)).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: true }]);
  });

  test('a follower that restarts still refuses to vote for another candidate while its leader may rely on that', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.elect('n1');
    cluster.crash('n2');
    cluster.start('n2');
    cluster.core('n2').receive(cluster.now + 400, {
      clusterId: cluster.core('n3').state.clusterId,
      group: 'main',
      from: { id: 'n3', incarnation: 'n3-incarnation', boot: 1 },
      to: { id: 'n2', incarnation: 'n2-incarnation' },
      message: voteRequest(9),
    });
    expect(cluster.core('n2').state.hardState.term).toBe(2);
    expect(cluster.core('n2').state.drops).toEqual({ 'promised-to-leader': 1 });
  });

  test('a replica in term 0 votes at once, because it has never followed a leader', () => {
    const n1 = new Single({ entries: [] });
    n1.receive('n2', requestVote({ term: 2, lastLog: [1, 1] })).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 2, granted: true }]);
  });

  test('a replica follows and acknowledges a leader during the hold-off', () => {
    const n1 = new Single();
    n1.receive('n2', { kind: 'Heartbeat', term: 3, round: 1, leaderCommit: 0, freshness: null }).persistAll();
    expect(n1.takeSent()).toMatchObject([{ kind: 'HeartbeatResponse', round: 1 }]);
  });
});

describe('a leader without a quorum (dissertation 6.2)', () => {
  test('steps down one minimum election timeout after it sent the last heartbeat round that a quorum acknowledged', () => {
    const n1 = new Single().lead();
    const elected = n1.now;
    n1.at(elected + 100);
    const round = n1.state.lastRound;
    n1.now = elected + 190;
    n1.receive('n2', responseTo(round));
    expect(n1.state.quorumConfirmedAt).toBe(elected + 100);
    for (let time = 200; time < 600; time += 100) n1.at(elected + time);
    n1.at(elected + 599);
    expect(n1.state.role).toBe('leader');
    n1.at(elected + 600);
    expect(n1.state.role).toBe('follower');
    expect(n1.state.hardState.term).toBe(2);
    expect(n1.state.leader).toBe(null);
    expect(n1.events).toContainEqual({
      kind: 'role-changed',
      term: 2,
      role: 'follower',
      reason: 'no quorum acknowledged its heartbeats',
    });
  });

  test('counts a late response as contact at the time when the heartbeat was sent', () => {
    const n1 = new Single().lead();
    const elected = n1.now;
    for (let time = 100; time < 500; time += 100) n1.at(elected + time);
    n1.now = elected + 490;
    n1.receive('n2', responseTo(1));
    expect(n1.state.quorumConfirmedAt).toBe(elected);
    n1.at(elected + 500);
    expect(n1.state.role).toBe('follower');
  });

  test('does not count repeated responses from one follower as a quorum of five voters', () => {
    const n1 = new Single({ configuration: votersOf('n1', 'n2', 'n3', 'n4', 'n5') });
    n1.at(n1.core.deadline ?? 0);
    for (const id of ['n2', 'n3']) n1.receive(id, { kind: 'PreVoteResponse', term: 2, granted: true });
    n1.persistAll();
    for (const id of ['n2', 'n3']) n1.receive(id, { kind: 'VoteResponse', term: 2, granted: true });
    n1.persistAll();
    const elected = n1.now;
    for (let time = 100; time <= 500; time += 100) {
      for (let again = 0; again < 3; again += 1) n1.receive('n2', responseTo(n1.state.lastRound));
      n1.at(elected + time);
    }
    expect(n1.state.role).toBe('follower');
  });

  test('stays leader when CheckQuorum is off', () => {
    const n1 = new Single({ options: { checkQuorum: false } }).lead();
    for (let time = 0; time < 100; time += 1) n1.at(n1.core.deadline ?? 0);
    expect(n1.state.role).toBe('leader');
  });

  test('steps down before the majority elects a new leader', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster(['n1', 'n2', 'n3'], { seed, options: { clockGapMs: 250 } });
      cluster.run(4000);
      const old = cluster.leaders[0]?.id ?? '';
      const isolatesOldLeader = ({ from, to }: Envelope) => from.id !== old && to.id !== old;
      let steppedDownAt = 0;
      let electedAt = 0;
      const partitionedAt = cluster.now;
      cluster.onStep = ({ id, core }) => {
        if (id === old && core?.state.role !== 'leader' && steppedDownAt === 0) steppedDownAt = cluster.now;
        if (id !== old && core?.state.role === 'leader' && electedAt === 0) electedAt = cluster.now;
      };
      cluster.run(4000, isolatesOldLeader);
      expect(steppedDownAt).toBeGreaterThan(0);
      expect(steppedDownAt).toBeLessThanOrEqual(electedAt);
      expect(electedAt - partitionedAt).toBeLessThan(2000);
    }
  });
});
