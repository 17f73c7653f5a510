import { describe, expect, test } from 'vitest';
import type { Term } from '../../../src/raft/log/entry.ts';
import { InvariantViolation } from '../../../src/raft/raft.ts';
import { appendEntries } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { command, logOf, runsOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');

describe('log replication (paper 5.3)', () => {
  test('a command is replicated to the followers, committed by a majority, and applied by all', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.elect('n1');
    const result = cluster.propose('n1', 'x=1', 'y=2');
    expect(result).toEqual({ accepted: true, term: 2, from: 3 });
    expect(cluster.inFlight('AppendEntries', 'n2').map(({ entries }) => entries.length)).toEqual([2]);
    cluster.settle();
    expect(cluster.core('n1').state.commitIndex).toBe(4);
    // Followers learn the new commit index from the next heartbeat.
    cluster.run(100);
    for (const { applied } of cluster.replicas) {
      expect(applied.map(({ kind }) => kind)).toEqual(['configuration', 'noop', 'command', 'command']);
    }
  });

  test('a follower refuses proposals, and a new leader begins its term with a no-op', () => {
    const n1 = new Single();
    expect(n1.core.propose(0, [{ kind: 'noop' }])).toEqual({ accepted: false, reason: 'not-leader' });
    n1.lead();
    expect(n1.core.cachedEntries(2, 2)).toEqual([{ kind: 'noop', index: 2, term: 2 }]);
    expect(n1.state.termStartIndex).toBe(2);
  });

  test('a follower rejects entries if the previous entry does not match, and hints where the logs may match', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 2, 2]) });
    n1.receive('n2', appendEntries({ term: 3, prev: [6, 3], entries: [command(7, 3)] }));
    n1.receive('n2', appendEntries({ term: 3, prev: [4, 1], entries: [command(5, 3)] }));
    n1.receive('n2', appendEntries({ term: 3, prev: [3, 3] }));
    const rejected = { kind: 'AppendEntriesResponse', accepted: false, term: 3 };
    expect(n1.takeSent()).toEqual([
      { ...rejected, rejectedIndex: 6, hintIndex: 4, hintTerm: 2 },
      { ...rejected, rejectedIndex: 4, hintIndex: 2, hintTerm: 1 },
      { ...rejected, rejectedIndex: 3, hintIndex: 3, hintTerm: 2 },
    ]);
    expect(n1.state.log.lastIndex).toBe(4);
  });

  test('a stale, shorter AppendEntries without a conflict does not truncate the log', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1, 1]) });
    n1.receive('n2', appendEntries({ term: 1, prev: [1, 1], entries: [command(2, 1)] }));
    n1.receive('n2', appendEntries({ term: 1, prev: [2, 1] }));
    expect(n1.state.log.lastIndex).toBe(4);
    expect(n1.writes).toEqual([]);
    expect(n1.takeSent().at(-1)).toMatchObject({ accepted: true, matchIndex: 2, verifiedIndex: 2 });
  });

  test('a conflict truncates from the first differing entry, in the same write as the new entries', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 2, 2, 2]) });
    const entries = [command(2, 1), command(3, 3), command(4, 3)];
    n1.receive('n2', appendEntries({ term: 3, prev: [1, 1], entries }));
    expect(n1.writes).toEqual([
      {
        kind: 'write',
        writeId: { boot: 1, sequence: 1 },
        hardState: { term: 3, votedFor: null },
        cutFrom: 3,
        entries: entries.slice(1),
      },
    ]);
    expect(n1.events).toContainEqual({ kind: 'log-truncated', term: 3, from: 3 });
    expect(n1.state.log.runs).toEqual([
      { term: 1, firstIndex: 1 },
      { term: 3, firstIndex: 3 },
    ]);
  });

  test('truncating entries that were never submitted for writing does not truncate the log on disk', () => {
    const n1 = new Single({ entries: logOf(voters, [1]) });
    // Two leaders send entries within one event-loop turn, so no effects are drained in between.
    const receiveAppend = (from: string, term: Term, entries: ReturnType<typeof command>[]) =>
      n1.core.receive(0, {
        clusterId: n1.state.clusterId,
        group: 'main',
        from: { id: from, incarnation: `${from}-incarnation`, boot: 1 },
        to: { id: 'n1', incarnation: 'n1-incarnation' },
        message: appendEntries({ term, prev: [1, 1], entries }),
      });
    receiveAppend('n2', 2, [command(2, 2), command(3, 2)]);
    receiveAppend('n3', 3, [command(2, 3)]);
    n1.drain();
    expect(n1.writes.map(({ cutFrom, entries }) => ({ cutFrom, entries }))).toEqual([
      { cutFrom: undefined, entries: [command(2, 3)] },
    ]);
  });

  test('a configuration takes effect when it is appended, and is undone when its entry is truncated', () => {
    const n1 = new Single({ entries: logOf(voters, [1]) });
    const entry = {
      ...logOf(votersOf('n1', 'n2'), [2])[0],
      index: 2,
      term: 2,
      kind: 'configuration',
    } as const;
    if (!('configuration' in entry) || entry.clusterId === undefined) throw new Error('no configuration');
    const { clusterId, configuration } = entry;
    n1.receive(
      'n2',
      appendEntries({
        term: 2,
        prev: [1, 1],
        entries: [
          { kind: 'configuration', index: 2, term: 2, clusterId, configuration: configuration ?? voters },
        ],
      }),
    );
    expect(n1.state.configurations.map(({ index }) => index)).toEqual([0, 1, 2]);
    n1.receive('n3', appendEntries({ term: 3, prev: [1, 1], entries: [command(2, 3)] }));
    expect(n1.state.configurations.map(({ index }) => index)).toEqual([0, 1]);
  });

  test("a follower commits only entries that are verified to match the leader's log", () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 2, 2]) });
    n1.receive('n2', appendEntries({ term: 3, prev: [2, 1], leaderCommit: 4 }));
    expect(n1.state.commitIndex).toBe(2);
    n1.receive('n2', { kind: 'Heartbeat', term: 3, round: 1, leaderCommit: 4, freshness: null });
    expect(n1.state.commitIndex).toBe(2);
  });

  test('the commit index does not decrease when a later leader sends a lower one', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    n1.receive('n2', appendEntries({ term: 1, prev: [3, 1], leaderCommit: 3 }));
    n1.receive('n3', appendEntries({ term: 2, prev: [3, 1], leaderCommit: 1 }));
    expect(n1.state.commitIndex).toBe(3);
  });

  test('a conflict with a committed entry throws an InvariantViolation', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    n1.receive('n2', appendEntries({ term: 1, prev: [3, 1], leaderCommit: 3 }));
    const conflict = () =>
      n1.receive('n3', appendEntries({ term: 2, prev: [2, 1], entries: [command(3, 2)] }));
    expect(conflict).toThrow(InvariantViolation);
    expect(conflict).toThrow('has a conflicting entry at 3, but the local log is committed up to 3');
  });

  test('a follower throws if a leader sends a different entry for an index that it already sent in the same term', () => {
    const n1 = new Single({ entries: logOf(voters, [1]) });
    const send = (term: Term) => () =>
      n1.receive('n2', appendEntries({ term: 3, prev: [1, 1], entries: [command(2, term)] }));
    send(2)();
    expect(send(3)).toThrow('a leader may only append');
  });
});

describe('follower logs that a new leader may find (paper, figure 7)', () => {
  const leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
  test.each([
    { name: 'a: one entry short', log: [1, 1, 1, 4, 4, 5, 5, 6, 6], rejections: 1 },
    { name: 'b: far behind', log: [1, 1, 1, 4], rejections: 1 },
    { name: 'c: one extra entry', log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], rejections: 0 },
    { name: 'd: extra entries from a later term', log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], rejections: 0 },
    { name: 'e: missing and conflicting entries', log: [1, 1, 1, 4, 4, 4, 4], rejections: 1 },
    {
      name: 'f: entries from two terms that no other server has',
      log: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
      rejections: 1,
    },
  ])("$name: matches the leader's log after $rejections rejections", ({ log, rejections }) => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], {
      start: (id) => {
        const entries = logOf(votersOf('n1', 'n2', 'n3'), id === 'n2' ? log : leader);
        return { entries, hardState: { term: 7, votedFor: null } };
      },
    });
    let rejected = 0;
    cluster.onSend = ({ id }, { message }) => {
      if (id === 'n2' && message.kind === 'AppendEntriesResponse' && !message.accepted) rejected += 1;
    };
    // If the log of n2 is more up to date, n1 wins with the vote of n3.
    cluster.elect('n1');
    cluster.run(300);
    const expected = runsOf(cluster.replica('n1').disk.entries);
    expect(cluster.core('n2').state.log.runs).toEqual(expected);
    expect(runsOf(cluster.replica('n2').disk.entries)).toEqual(expected);
    expect(rejected).toBe(rejections);
    expect(cluster.core('n2').state.commitIndex).toBe(11);
  });
});
