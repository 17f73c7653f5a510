import { describe, expect, test } from 'vitest';
import type { Entry, Index, Term } from '../../../src/raft/log/entry.ts';
import type { AppendAccepted } from '../../../src/raft/message.ts';
import { appendAccepted, appendEntries, heartbeatResponse, requestVote } from '../../support/messages.ts';
import { command, logOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');

function append(n1: Single, from: string, term: Term, prev: [Index, Term], entries: Entry[]): Single {
  const [prevLogIndex, prevLogTerm] = prev;
  return n1.receive(from, appendEntries({ term, prev: [prevLogIndex, prevLogTerm], entries }));
}

function heartbeat(n1: Single, from: string, term: Term, round: number): Single {
  return n1.receive(from, { kind: 'Heartbeat', term, round, leaderCommit: 0, freshness: null });
}

/** Returns a follower that has acknowledged entry 1 to n2, the leader of term 1. */
function follower(boot = 1): Single {
  const n1 = new Single({ boot });
  append(n1, 'n2', 1, [1, 1], []);
  expect(n1.takeSent()).toEqual([accepted(1, 1)]);
  return n1;
}

const accepted = (term: Term, matchIndex: Index, verifiedIndex = matchIndex): AppendAccepted =>
  appendAccepted({ term, matchIndex, verifiedIndex });

describe("a replica's responses depend on what is durable", () => {
  test('a granted vote is sent only after its write completes, and a refusal is sent at once', () => {
    const n1 = new Single();
    n1.now = 600;
    n1.receive('n2', requestVote({ term: 2, lastLog: [1, 1] }));
    expect(n1.takeSent()).toEqual([]);
    n1.receive('n3', requestVote({ term: 2, lastLog: [1, 1] }));
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 2, granted: false }]);
    n1.persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 2, granted: true }]);
    n1.persistAll();
    expect(n1.takeSent()).toEqual([]);
  });

  test('a vote is never sent if a higher term arrives before its write completes', () => {
    const n1 = new Single();
    n1.now = 600;
    n1.receive('n2', requestVote({ term: 2, lastLog: [1, 1] }));
    heartbeat(n1, 'n3', 3, 1).persistAll();
    expect(n1.takeSent().map(({ kind }) => kind)).toEqual(['HeartbeatResponse']);
    expect(n1.state.durable.hardState).toEqual({ term: 3, votedFor: null });
  });

  test('no append or heartbeat is acknowledged before the term is durable', () => {
    const n1 = new Single();
    heartbeat(n1, 'n2', 2, 1);
    append(n1, 'n2', 2, [1, 1], []);
    expect(n1.takeSent()).toEqual([]);
    n1.persistAll();
    expect(n1.takeSent()).toEqual([heartbeatResponse({ term: 2, round: 1, matchIndex: 1, promiseMs: 0 })]);
  });

  test('an AppendEntries rejection is sent without waiting for a write', () => {
    const n1 = new Single();
    append(n1, 'n2', 2, [5, 1], []);
    expect(n1.takeSent()).toMatchObject([{ accepted: false, term: 2, rejectedIndex: 5, hintIndex: 1 }]);
    expect(n1.writes.length).toBe(1);
  });

  test('entries are acknowledged once durable, with one response for several appends', () => {
    const n1 = follower();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]);
    append(n1, 'n2', 1, [2, 1], [command(3, 1)]);
    append(n1, 'n2', 1, [3, 1], [command(4, 1)]);
    const [first, , third] = n1.writes;
    expect(n1.takeSent()).toEqual([]);
    if (first === undefined || third === undefined) throw new Error('three writes were expected');
    n1.persist(first);
    expect(n1.takeSent()).toEqual([accepted(1, 2, 4)]);
    n1.persist(third);
    expect(n1.takeSent()).toEqual([accepted(1, 4)]);
  });

  test("a heartbeat response reports separately how far the log matches the leader's and how far it is durable", () => {
    const n1 = follower();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]);
    heartbeat(n1, 'n2', 1, 7);
    expect(n1.takeSent()).toEqual([
      heartbeatResponse({ term: 1, round: 7, matchIndex: 1, verifiedIndex: 2, promiseMs: 0 }),
    ]);
  });

  test('a duplicate AppendEntries is acknowledged again and writes nothing', () => {
    const n1 = new Single();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]).persistAll();
    n1.takeSent();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]);
    expect(n1.takeSent()).toEqual([accepted(1, 2)]);
    expect(n1.writes).toEqual([]);
  });

  test("durable entries are not acknowledged until they are verified against the current leader's log", () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 2, 2]) });
    append(n1, 'n2', 2, [2, 1], []);
    expect(n1.takeSent()).toEqual([accepted(2, 2)]);
    heartbeat(n1, 'n2', 2, 1);
    expect(n1.takeSent()).toMatchObject([{ matchIndex: 2, verifiedIndex: 2 }]);
  });

  test("the index up to which the log is known to match the leader's (verifiedIndex) resets to 0 in a new term", () => {
    const n1 = new Single();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]).persistAll();
    n1.takeSent();
    heartbeat(n1, 'n3', 2, 1).persistAll();
    expect(n1.takeSent()).toMatchObject([
      { kind: 'HeartbeatResponse', term: 2, matchIndex: 0, verifiedIndex: 0 },
    ]);
  });

  test("completing the write of an old leader's entries does not acknowledge the entries that replaced them", () => {
    // The ABA race: entries 2 and 3 of term 1 are still being written when those of term 2 replace them.
    const n1 = new Single();
    append(n1, 'n2', 1, [1, 1], [command(2, 1), command(3, 1)]);
    append(n1, 'n3', 2, [1, 1], [command(2, 2), command(3, 2)]);
    const [old, replacing] = n1.writes;
    if (old === undefined || replacing === undefined) throw new Error('two writes were expected');
    expect(replacing.cutFrom).toBe(2);
    n1.takeSent();
    n1.persist(old);
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.durable.index).toBe(1);
    n1.persist(replacing);
    expect(n1.takeSent()).toEqual([accepted(2, 3)]);
  });

  test('truncation lowers the durable index', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    append(n1, 'n2', 2, [1, 1], [command(2, 2)]);
    expect(n1.state.durable.index).toBe(1);
    n1.persistAll();
    expect(n1.state.durable.index).toBe(2);
  });

  test('a write completion is ignored if it is a duplicate, is unknown, or is from before a restart', () => {
    const n1 = follower(2);
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]);
    append(n1, 'n2', 1, [2, 1], [command(3, 1)]);
    const [first, second] = n1.writes;
    if (first === undefined || second === undefined) throw new Error('two writes were expected');
    n1.core.persisted(0, { boot: 1, sequence: second.writeId.sequence });
    n1.core.persisted(0, { boot: 2, sequence: 99 });
    n1.drain();
    expect(n1.state.durable.index).toBe(1);
    n1.persist(second).persist(first).persist(second);
    expect(n1.state.durable.index).toBe(3);
    expect(n1.takeSent()).toEqual([accepted(1, 3)]);
  });

  test('the new term, the log truncation and the entries from one AppendEntries go into one storage write', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    append(n1, 'n2', 4, [1, 1], [command(2, 3), command(3, 4)]);
    expect(n1.writes).toMatchObject([{ hardState: { term: 4, votedFor: null }, cutFrom: 2 }]);
    expect(n1.writes[0]?.entries.map(({ index, term }) => [index, term])).toEqual([
      [2, 3],
      [3, 4],
    ]);
  });

  test('a large append is split into writes of at most 1 MiB, with the truncation in the first', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    const half = 'x'.repeat(512 * 1024 - 16);
    append(
      n1,
      'n2',
      4,
      [1, 1],
      [2, 3, 4, 5, 6].map((index) => command(index, 4, half)),
    );
    const { writes } = n1;
    expect(writes.map(({ entries }) => entries.map(({ index }) => index))).toEqual([[2, 3], [4, 5], [6]]);
    expect(writes.map(({ hardState, cutFrom }) => [hardState?.term, cutFrom])).toEqual([
      [4, 2],
      [undefined, undefined],
      [undefined, undefined],
    ]);
    const [, second] = writes;
    if (second === undefined) throw new Error('three writes were expected');
    n1.takeSent();
    n1.persist(second);
    expect(n1.takeSent()).toEqual([accepted(4, 5, 6)]);
  });

  test('a leader replicates an entry before persisting it, and counts itself towards the quorum only afterwards', () => {
    const n1 = new Single().lead();
    n1.core.propose(n1.now, [{ kind: 'noop' }]);
    n1.drain();
    n1.receive('n2', accepted(2, 2));
    n1.takeSent();
    expect(n1.writes.length).toBe(1);
    n1.receive('n2', accepted(2, 3));
    expect(n1.state.commitIndex).toBe(2);
    n1.persistAll();
    expect(n1.state.commitIndex).toBe(3);
  });
});

describe('after a failed write', () => {
  test('a leader steps down, and the core ignores all further input', () => {
    const n1 = new Single().lead();
    n1.core.propose(n1.now, [{ kind: 'noop' }]);
    n1.core.writeFailed(n1.now);
    n1.drain();
    expect(n1.state.role).toBe('follower');
    expect(n1.events).toContainEqual({
      kind: 'role-changed',
      term: 2,
      role: 'follower',
      reason: 'a write failed',
    });
    expect(n1.takeSent()).toEqual([]);
    expect(n1.writes).toEqual([]);
    expect(n1.core.deadline).toBe(null);
    heartbeat(n1, 'n2', 9, 1);
    n1.at(100_000);
    n1.core.applied(n1.now, 5);
    n1.core.writeFailed(n1.now);
    expect(n1.core.propose(n1.now, [])).toEqual({ accepted: false, reason: 'not-leader' });
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.hardState.term).toBe(2);
  });

  test('a follower reports that it knows no leader', () => {
    const n1 = follower();
    heartbeat(n1, 'n2', 1, 1);
    n1.core.writeFailed(n1.now);
    n1.drain();
    expect(n1.events.at(-1)).toEqual({ kind: 'leader-changed', term: 1, leader: null });
  });

  test('a pending acknowledgement is never sent', () => {
    const n1 = follower();
    append(n1, 'n2', 1, [1, 1], [command(2, 1)]);
    const [write] = n1.writes;
    if (write === undefined) throw new Error('a write was expected');
    n1.core.writeFailed(0);
    n1.persist(write);
    expect(n1.takeSent()).toEqual([]);
  });
});
