import { describe, expect, test } from 'vitest';
import { InvariantViolation } from '../../../src/raft/raft.ts';
import { configurationOf } from '../../support/entries.ts';
import { appendEntries, requestVote } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { configurationEntry, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const noPreVote = { preVote: false };

/** Paper 5.2. Pre-vote (dissertation 9.6) is on unless a test turns it off. */
describe('leader election (paper 5.2)', () => {
  test('a follower campaigns after an election timeout without contact from a leader', () => {
    const n1 = new Single({ options: noPreVote });
    const due = n1.core.deadline ?? 0;
    expect(due).toBeGreaterThanOrEqual(500);
    expect(due).toBeLessThan(1000);
    n1.at(due - 1);
    expect(n1.state.role).toBe('follower');
    n1.at(due);
    expect(n1.state.role).toBe('candidate');
    expect(n1.state.hardState).toEqual({ term: 2, votedFor: { id: 'n1', incarnation: 'n1-incarnation' } });
  });

  test('a candidate requests votes, and counts its own, only once its own vote is durable', () => {
    const n1 = new Single({ options: noPreVote });
    n1.at(n1.core.deadline ?? 0);
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.votes).toEqual([]);
    n1.persistAll();
    const request = requestVote({ term: 2, lastLog: [1, 1] });
    expect(n1.takeSent()).toEqual([request, request]);
    expect(n1.state.votes.map(({ member }) => member.id)).toEqual(['n1']);
  });

  test('a candidate wins with a majority, and contacts its followers at once', () => {
    const n1 = new Single({ options: noPreVote });
    n1.at(n1.core.deadline ?? 0)
      .persistAll()
      .takeSent();
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('leader');
    expect(n1.takeSent().map(({ kind }) => kind)).toEqual([
      'Heartbeat',
      'Heartbeat',
      'AppendEntries',
      'AppendEntries',
    ]);
    expect(n1.events.filter(({ kind }) => kind === 'leader-changed')).toEqual([
      { kind: 'leader-changed', term: 2, leader: 'n1' },
    ]);
  });

  test('duplicate votes count once', () => {
    const voters = votersOf('n1', 'n2', 'n3', 'n4', 'n5');
    const n1 = new Single({ configuration: voters, options: noPreVote });
    n1.at(n1.core.deadline ?? 0).persistAll();
    for (let time = 0; time < 5; time += 1)
      n1.receive('n2', { kind: 'VoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('candidate');
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('leader');
  });

  test('votes from an earlier campaign do not count in a later one', () => {
    const n1 = new Single({ options: noPreVote });
    n1.at(n1.core.deadline ?? 0).persistAll();
    n1.at(n1.core.deadline ?? 0).persistAll();
    expect(n1.state.hardState.term).toBe(3);
    n1.receive('n2', { kind: 'VoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('candidate');
    expect(n1.state.drops['stale-term']).toBe(1);
  });

  test("a vote counts only if both the sender's node id and its storage id (incarnation) belong to a voter", () => {
    const n1 = new Single({ options: noPreVote });
    n1.at(n1.core.deadline ?? 0).persistAll();
    const vote = { kind: 'VoteResponse', term: 2, granted: true } as const;
    n1.receive('n9', vote);
    n1.receiveEnvelope({
      clusterId: n1.state.clusterId,
      group: 'main',
      from: { id: 'n2', incarnation: 'an emptied disk', boot: 1 },
      to: { id: 'n1', incarnation: 'n1-incarnation' },
      message: vote,
    });
    expect(n1.state.role).toBe('candidate');
    expect(n1.state.drops['not-a-voter']).toBe(2);
  });

  test('a learner does not campaign, and its vote does not count', () => {
    const configuration = configurationOf([memberOf('n2'), memberOf('n3')], { learners: [memberOf('n1')] });
    expect(new Single({ configuration }).core.deadline).toBe(null);
    const other = configurationOf([memberOf('n1'), memberOf('n2')], { learners: [memberOf('n3')] });
    const n1 = new Single({ configuration: other, options: noPreVote });
    n1.at(n1.core.deadline ?? 0).persistAll();
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('candidate');
  });

  test('a replica votes once per term, and grants the same vote again on a repeated request', () => {
    const n1 = new Single();
    n1.now = 600;
    const request = requestVote({ term: 5, lastLog: [1, 1] });
    n1.receive('n2', request).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: true }]);
    n1.receive('n3', request);
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: false }]);
    n1.receive('n2', request);
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted: true }]);
  });

  test('a replica votes for a candidate outside its configuration, which may be out of date', () => {
    const n1 = new Single();
    n1.now = 600;
    n1.receive('n9', requestVote({ term: 5, lastLog: [1, 1] })).persistAll();
    expect(n1.takeSent()).toContainEqual({ kind: 'VoteResponse', term: 5, granted: true });
  });

  test('a candidate becomes a follower on a heartbeat from the leader of its term', () => {
    const n1 = new Single({ options: noPreVote });
    n1.at(n1.core.deadline ?? 0).persistAll();
    n1.receive('n2', { kind: 'Heartbeat', term: 2, round: 1, leaderCommit: 0, freshness: null });
    expect(n1.state.role).toBe('follower');
    expect(n1.state.leader?.id).toBe('n2');
  });

  test('a split vote is followed by another campaign after a new random timeout', () => {
    const n1 = new Single({ options: noPreVote });
    const first = n1.core.deadline ?? 0;
    n1.at(first).persistAll();
    n1.receive('n2', { kind: 'VoteResponse', term: 2, granted: false });
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: false });
    const second = n1.core.deadline ?? 0;
    expect(second - first).not.toBe(first);
    n1.at(second);
    expect(n1.state.hardState.term).toBe(3);
  });

  test('a replica throws an InvariantViolation when it sees two leaders in one term', () => {
    const n1 = new Single();
    n1.receive('n2', { kind: 'Heartbeat', term: 4, round: 1, leaderCommit: 0, freshness: null });
    const receiveSecondLeader = () =>
      n1.receive('n3', { kind: 'Heartbeat', term: 4, round: 1, leaderCommit: 0, freshness: null });
    expect(receiveSecondLeader).toThrow(InvariantViolation);
    expect(receiveSecondLeader).toThrow('two leaders in term 4: n2 (n2-incarnation) and n3 (n3-incarnation)');
    const leader = new Single().lead();
    expect(() =>
      leader.receive('n3', { kind: 'Heartbeat', term: 2, round: 1, leaderCommit: 0, freshness: null }),
    ).toThrow('two leaders in term 2: n1');
  });

  test('a sole voter elects itself immediately on startup', () => {
    const configuration = votersOf('n1');
    const n1 = new Single({ configuration, hardState: { term: 6, votedFor: null } });
    expect(n1.state.role).toBe('candidate');
    expect(n1.core.deadline).toBe(null);
    n1.persistAll();
    expect(n1.state.role).toBe('leader');
    expect(n1.state.hardState.term).toBe(7);
    expect(n1.state.commitIndex).toBe(2);
    expect(n1.core.deadline).toBe(null);
  });

  test('a sole voter stays leader although its learner never responds', () => {
    const configuration = configurationOf([memberOf('n1')], { learners: [memberOf('n2')] });
    const n1 = new Single({ configuration }).persistAll();
    expect(n1.state.role).toBe('leader');
    expect(n1.state.commitIndex).toBe(2);
    for (let time = 0; time < 50; time += 1) n1.at(n1.core.deadline ?? 0);
    expect(n1.state.role).toBe('leader');
  });

  test('three replicas elect one leader and keep it', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { clockGapMs: 250 } });
    cluster.run(3000);
    expect(cluster.leaders.length).toBe(1);
    const term = cluster.leaders[0]?.core?.state.hardState.term;
    cluster.run(20_000);
    expect(cluster.leaders[0]?.core?.state.hardState.term).toBe(term);
    for (const { core } of cluster.replicas) expect(core?.state.leader?.id).toBe(cluster.leaders[0]?.id);
  });

  test('an AppendEntries with a configuration entry from another cluster is dropped as malformed', () => {
    const n1 = new Single();
    const foreign = { ...configurationEntry(votersOf('n1')), index: 2, clusterId: 'another' };
    n1.receive('n2', appendEntries({ term: 2, prev: [1, 1], entries: [foreign] }));
    expect(n1.state.drops).toEqual({ malformed: 1 });
    expect(n1.state.hardState.term).toBe(1);
  });
});
