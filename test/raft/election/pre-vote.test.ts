import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';
import { logOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');
const requestPreVote = (term: number) =>
  ({ kind: 'RequestPreVote', term, lastLogIndex: 1, lastLogTerm: 1 }) as const;

describe('pre-vote (dissertation 9.6)', () => {
  test('a replica requests pre-votes for the next term without entering that term or writing to disk', () => {
    const n1 = new Single();
    n1.at(n1.core.deadline ?? 0);
    expect(n1.state.role).toBe('pre-candidate');
    expect(n1.takeSent()).toEqual([requestPreVote(2), requestPreVote(2)]);
    expect(n1.state.hardState.term).toBe(1);
    expect(n1.writes).toEqual([]);
    n1.receive('n2', { kind: 'PreVoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('candidate');
    expect(n1.state.hardState.term).toBe(2);
  });

  test('granting a pre-vote changes neither state nor timers', () => {
    const n1 = new Single();
    n1.now = 499;
    n1.core.tick(499);
    n1.drain();
    n1.now = 500;
    n1.core.tick(500);
    n1.drain();
    const before = structuredClone(n1.state);
    n1.receive('n2', requestPreVote(2));
    expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 2, granted: true }]);
    expect({ ...structuredClone(n1.state), boots: before.boots }).toEqual(before);
  });

  test('when two replicas request pre-votes at once, the one with the lower id yields and retries later', () => {
    const n1 = new Single({ configuration: votersOf('n0', 'n1', 'n2') });
    n1.at(n1.core.deadline ?? 0);
    const again = n1.core.deadline;
    n1.receive('n0', requestPreVote(2));
    expect(n1.state.role).toBe('pre-candidate');
    n1.receive('n2', requestPreVote(2));
    expect(n1.state.role).toBe('follower');
    n1.receive('n2', { kind: 'PreVoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('follower');
    expect(n1.core.deadline).toBe(again);
    n1.at(again ?? 0);
    expect(n1.state.role).toBe('pre-candidate');
  });

  test('a replica keeps requesting pre-votes when a non-voter requests them at the same time', () => {
    const n1 = new Single();
    n1.at(n1.core.deadline ?? 0);
    n1.receive('n9', requestPreVote(2));
    expect(n1.state.role).toBe('pre-candidate');
  });

  test('the leader, and a follower in contact with it, refuse pre-votes', () => {
    const n1 = new Single();
    n1.now = 600;
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null }).takeSent();
    n1.now = 1099;
    n1.receive('n3', requestPreVote(2));
    expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 1, granted: false }]);
    n1.now = 1100;
    n1.receive('n3', requestPreVote(2));
    expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 2, granted: true }]);
    const leader = new Single().lead();
    leader.receive('n3', requestPreVote(3));
    expect(leader.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 2, granted: false }]);
  });

  test('a pre-candidate with a stale term is refused and adopts the current term', () => {
    const n1 = new Single({ hardState: { term: 8, votedFor: null } });
    n1.now = 600;
    n1.receive('n2', requestPreVote(8));
    expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: 8, granted: false }]);
    const preCandidate = new Single();
    preCandidate.at(preCandidate.core.deadline ?? 0);
    preCandidate.receive('n2', { kind: 'PreVoteResponse', term: 8, granted: false });
    expect(preCandidate.state.role).toBe('follower');
    expect(preCandidate.state.hardState.term).toBe(8);
  });

  test('pre-vote responses for another term do not count', () => {
    const n1 = new Single();
    n1.at(n1.core.deadline ?? 0);
    n1.receive('n2', { kind: 'PreVoteResponse', term: 7, granted: true });
    n1.receive('n3', { kind: 'PreVoteResponse', term: 1, granted: true });
    n1.receive('n2', { kind: 'PreVoteResponse', term: 0, granted: false });
    expect(n1.state.role).toBe('pre-candidate');
    expect(n1.state.hardState.term).toBe(1);
    expect(n1.state.drops).toEqual({ 'stale-term': 3 });
  });

  test('a replica that rejoins after a long partition does not depose the leader', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { clockGapMs: 250 } });
    cluster.run(3000);
    const leader = cluster.leaders[0];
    const isolated = cluster.replicas.find(({ id }) => id !== leader?.id)?.id ?? '';
    const term = leader?.core?.state.hardState.term;
    cluster.run(30_000, ({ from, to }: Envelope) => from.id !== isolated && to.id !== isolated);
    expect(cluster.core(isolated).state.hardState.term).toBe(term);
    cluster.run(5000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual([leader?.id]);
    expect(leader?.core?.state.hardState.term).toBe(term);
  });

  test('the leader is not deposed when one of two followers loses contact with it but can still reach the other follower', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { clockGapMs: 250 } });
    cluster.elect('n1');
    const term = cluster.core('n1').state.hardState.term;
    const bridge = ({ from, to }: Envelope) => from.id === 'n3' || to.id === 'n3';
    cluster.run(30_000, bridge);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    expect(cluster.core('n1').state.hardState.term).toBe(term);
  });

  test('the replica with the most up-to-date log is elected even if its only live peer has a higher term', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], {
      start: (id) => ({
        entries: logOf(voters, id === 'n3' ? [1] : [1, 2, 2]),
        hardState: { term: id === 'n3' ? 9 : 2, votedFor: null },
      }),
    });
    cluster.crash('n2');
    cluster.run(20_000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });
});
