import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { appendAccepted, requestVote } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { between } from '../cluster-with-leader.ts';
import { command, logOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');

describe('the election restriction (paper 5.4.1)', () => {
  // Each row is the candidate's last index and term. The voter's log has the terms 1, 1, 2.
  test.each([
    { index: 3, term: 2, granted: true },
    { index: 2, term: 2, granted: false },
    { index: 9, term: 1, granted: false },
    { index: 1, term: 3, granted: true },
  ])(
    'a candidate whose log ends at index $index in term $term gets the vote: $granted',
    ({ index, term, granted }) => {
      const n1 = new Single({ entries: logOf(voters, [1, 1, 2]) });
      n1.now = 600;
      n1.receive('n2', { kind: 'RequestPreVote', term: 5, lastLogIndex: index, lastLogTerm: term });
      expect(n1.takeSent()).toEqual([{ kind: 'PreVoteResponse', term: granted ? 5 : 2, granted }]);
      n1.receive('n2', requestVote({ term: 5, lastLog: [index, term] })).persistAll();
      expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 5, granted }]);
      expect(n1.state.hardState.term).toBe(5);
    },
  );

  test('a replica that lacks a committed entry cannot win an election', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { preVote: false } });
    cluster.elect('n1', between('n1', 'n2'));
    cluster.propose('n1', 'committed on n1 and n2');
    cluster.settle(between('n1', 'n2'));
    expect(cluster.core('n1').state.commitIndex).toBe(3);
    cluster.crash('n1');
    for (let time = 0; time < 5; time += 1) {
      cluster.fireTimer('n3');
      cluster.settle();
    }
    expect(cluster.core('n3').state.role).not.toBe('leader');
    cluster.elect('n2');
    cluster.run(200);
    expect(cluster.replica('n3').disk.entries[2]).toEqual(cluster.replica('n2').disk.entries[2]);
  });
});

describe('committing entries from earlier terms (paper 5.4.2, figure 8)', () => {
  test('an entry from an earlier term commits only with an entry from the current term, not by counting replicas', () => {
    const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
    const cluster = new Cluster(ids, { options: { preVote: false, checkQuorum: false } });
    // (a) n1 is the leader, and its entry 2 reaches only n2.
    cluster.elect('n1', ({ message }) => message.kind !== 'AppendEntries');
    cluster.settle(({ to, message }) => to.id === 'n2' || message.kind !== 'AppendEntries');
    const first = cluster.core('n1').state.hardState.term;
    cluster.replica('n1').core?.tick(cluster.now);
    cluster.fireTimer('n1');
    cluster.settle(between('n1', 'n2'));
    expect(cluster.replica('n2').disk.entries[1]?.term).toBe(first);
    expect(cluster.core('n1').state.commitIndex).toBe(0);
    // (b) n1 crashes. n5 is elected by n3 and n4, and appends a different entry 2 that reaches no other
    // server.
    cluster.crash('n1');
    cluster.elect('n5', (e) => between('n3', 'n4', 'n5')(e) && e.message.kind !== 'AppendEntries');
    const second = cluster.core('n5').state.hardState.term;
    expect(cluster.replica('n5').disk.entries[1]?.term).toBe(second);
    // (c) n5 crashes. n1 restarts, is re-elected, and replicates its old entry 2, but not its new entry 3, to
    // a majority.
    cluster.crash('n5');
    cluster.start('n1');
    cluster.elect('n1', (e) => between('n1', 'n2', 'n3', 'n4')(e) && e.message.kind !== 'AppendEntries');
    const leader = cluster.core('n1');
    const old = cluster.replica('n1').disk.entries[1];
    if (old === undefined) throw new Error('n1 lost entry 2');
    const truncating = (envelope: Envelope): Envelope =>
      envelope.message.kind === 'AppendEntries'
        ? {
            ...envelope,
            message: {
              ...envelope.message,
              entries: envelope.message.entries.filter(({ index }) => index < 3),
            },
          }
        : envelope;
    for (let round = 0; round < 8; round += 1) {
      cluster.fireTimer('n1');
      while (cluster.network.length > 0) {
        const envelope = cluster.network.shift();
        if (envelope !== undefined && between('n1', 'n2', 'n3')(envelope))
          cluster.deliver(truncating(envelope));
      }
    }
    for (const id of ['n1', 'n2', 'n3']) expect(cluster.replica(id).disk.entries[1]).toEqual(old);
    expect(
      leader.state.progress.filter(({ matchIndex }) => matchIndex >= 2).map(({ member }) => member.id),
    ).toEqual(['n2', 'n3']);
    // Three of five servers have entry 2, but it is not committed, because step (d) could still overwrite it.
    expect(leader.state.commitIndex).toBe(0);
    // (e) Once entry 3, from the current term, is on a majority, all entries up to it are committed.
    for (let round = 0; round < 3; round += 1) {
      cluster.fireTimer('n1');
      cluster.settle(between('n1', 'n2', 'n3'));
    }
    expect(leader.state.commitIndex).toBe(3);
    // n5 can no longer win an election.
    cluster.start('n5');
    for (let time = 0; time < 4; time += 1) {
      cluster.fireTimer('n5');
      cluster.settle(between('n2', 'n3', 'n4', 'n5'));
    }
    expect(cluster.core('n5').state.role).not.toBe('leader');
  });

  test('an entry from the current term commits once it is durable on a majority, with or without the leader', () => {
    const n1 = new Single().lead();
    n1.core.propose(n1.now, [{ kind: 'noop' }]);
    n1.drain();
    const acknowledge = (from: string, matchIndex: number) =>
      n1.receive(from, appendAccepted({ term: 2, matchIndex, verifiedIndex: 3 }));
    acknowledge('n2', 2);
    expect(n1.state.commitIndex).toBe(2);
    // Entry 3 is not yet durable on the leader, so it needs both followers.
    acknowledge('n2', 3);
    expect(n1.state.commitIndex).toBe(2);
    acknowledge('n3', 3);
    expect(n1.state.commitIndex).toBe(3);
    expect(n1.state.durable.index).toBe(2);
  });

  test('a new leader commits nothing until an entry from its own term commits', () => {
    const n1 = new Single({ entries: [...logOf(voters, [1, 1]), command(3, 1)] }).lead();
    n1.receive('n2', appendAccepted({ term: 2, matchIndex: 3 }));
    expect(n1.state.commitIndex).toBe(0);
    n1.receive('n2', appendAccepted({ term: 2, matchIndex: 4 }));
    expect(n1.state.commitIndex).toBe(4);
  });
});
