import { describe, expect, test } from 'vitest';
import type { Index } from '../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../src/raft/log/entry-size.ts';
import type { AppendEntries, Envelope, Message } from '../../../src/raft/message.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import { appendAccepted, appendRejected, heartbeatResponse } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { command, logOf, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const ENTRY_BYTES = entryBytes(command(1, 1, 'x'));

/**
 * Returns n1 as leader of term 2 with its no-op at index 2. Follower n2 is caught up and in `replicate` mode.
 */
function leading(options: Partial<RaftOptions> = {}): Single {
  const n1 = new Single({ options }).lead();
  n1.receive('n2', appendAccepted({ term: 2, matchIndex: 2 }));
  n1.takeSent();
  return n1;
}

function propose(n1: Single, count: number): void {
  for (let time = 0; time < count; time += 1) {
    n1.core.propose(n1.now, [{ kind: 'command', payload: new Uint8Array(1) }]);
    n1.drain();
  }
}

function progressOf(n1: Single, id = 'n2') {
  const found = n1.state.progress.find(({ member }) => member.id === id);
  if (found === undefined) throw new Error(`the leader has no progress for ${id}`);
  return found;
}

/** Returns the AppendEntries sent to n2 since the last call. */
function appends(n1: Single): AppendEntries[] {
  const messages: Message[] = n1.sent
    .splice(0)
    .filter(({ to }) => to.id === 'n2')
    .map(({ message }) => message);
  return messages.filter((message) => message.kind === 'AppendEntries');
}

const ranges = (messages: AppendEntries[]): string[] =>
  messages.map(({ prevLogIndex, entries }) => `${prevLogIndex + 1}..${prevLogIndex + entries.length}`);

const accept = (matchIndex: Index, verifiedIndex = matchIndex) =>
  appendAccepted({ term: 2, matchIndex, verifiedIndex });
/** Returns a rejection from a follower that lacks `prevLogIndex` because its log ends at `lastIndex`. */
const refuse = (prevLogIndex: Index, lastIndex: Index) =>
  appendRejected({ term: 2, rejectedIndex: prevLogIndex, hint: [lastIndex, 2] });
const responseTo = (round: number, matchIndex: Index, verifiedIndex = matchIndex) =>
  heartbeatResponse({ term: 2, round, matchIndex, verifiedIndex });

describe("the leader's flow-control window of in-flight appends to a follower", () => {
  test('fills without waiting for responses, and advances with each response', () => {
    const n1 = leading({ inflightMessagesMax: 2 });
    propose(n1, 4);
    expect(ranges(appends(n1))).toEqual(['3..3', '4..4']);
    n1.receive('n2', accept(3));
    expect(ranges(appends(n1))).toEqual(['5..6']);
    n1.receive('n2', accept(6));
    expect(progressOf(n1)).toMatchObject({ matchIndex: 6, nextIndex: 7, inflight: [], inflightBytes: 0 });
  });

  test('is limited in bytes', () => {
    const n1 = leading({ messageBytesMax: 2 * ENTRY_BYTES, inflightBytesMax: 2 * ENTRY_BYTES });
    propose(n1, 4);
    expect(ranges(appends(n1))).toEqual(['3..3', '4..4']);
  });

  test('limits each message to messageBytesMax, but puts at least one entry in it', () => {
    const n1 = leading({ messageBytesMax: 2 * ENTRY_BYTES });
    n1.core.propose(
      n1.now,
      [1, 1, 1, 500, 1].map((size) => ({ kind: 'command', payload: new Uint8Array(size) })),
    );
    n1.drain();
    expect(ranges(appends(n1))).toEqual(['3..4', '5..5', '6..6', '7..7']);
  });

  test('keeps entries that the follower has received but not yet persisted', () => {
    const n1 = leading();
    propose(n1, 2);
    n1.receive('n2', accept(2, 4));
    expect(progressOf(n1).inflight.length).toBe(2);
    expect(progressOf(n1).matchIndex).toBe(2);
  });

  test('is not affected by stale or duplicate responses', () => {
    const n1 = leading();
    propose(n1, 3);
    n1.receive('n2', accept(5)).receive('n2', accept(3)).receive('n2', accept(5));
    expect(progressOf(n1)).toMatchObject({ matchIndex: 5, nextIndex: 6 });
    n1.receive('n2', appendRejected({ term: 2, rejectedIndex: 4, hint: [1, 1] }));
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', matchIndex: 5, nextIndex: 6 });
  });

  test("ignores, as malformed, a response beyond the leader's last entry or last heartbeat round", () => {
    const n1 = leading();
    n1.receive('n2', accept(7)).receive('n2', responseTo(1, 7)).receive('n2', responseTo(99, 2));
    expect(n1.state.drops).toEqual({ malformed: 3 });
    expect(n1.state.commitIndex).toBe(2);
  });
});

describe('lost appends are resent without a retransmission timer', () => {
  test('when a full window is lost, the next heartbeat response triggers an empty append and then a resend', () => {
    const n1 = leading({ inflightMessagesMax: 2 });
    propose(n1, 4);
    appends(n1);
    n1.at(n1.now + 100);
    n1.receive('n2', responseTo(n1.state.lastRound, 2));
    expect(ranges(appends(n1))).toEqual(['5..4']);
    n1.receive('n2', refuse(4, 2));
    expect(ranges(appends(n1))).toEqual(['3..6']);
    expect(progressOf(n1)).toMatchObject({ mode: 'probe', nextIndex: 3, inflight: [], inflightBytes: 0 });
    n1.receive('n2', accept(6));
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', matchIndex: 6, nextIndex: 7 });
  });

  test('on a slow link, the leader sends one empty append per heartbeat round and resends no entries', () => {
    const n1 = leading({ inflightMessagesMax: 2 });
    propose(n1, 4);
    appends(n1);
    for (let time = 0; time < 3; time += 1) {
      n1.at(n1.now + 100);
      const { lastRound } = n1.state;
      n1.receive('n2', responseTo(lastRound, 2)).receive('n2', responseTo(lastRound, 2));
      expect(ranges(appends(n1))).toEqual(['5..4']);
    }
    n1.receive('n2', accept(4));
    expect(ranges(appends(n1))).toEqual(['5..6']);
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', matchIndex: 4 });
  });

  test('a response to a heartbeat sent before the append triggers no resend', () => {
    const n1 = leading();
    const before = n1.state.lastRound;
    propose(n1, 1);
    appends(n1);
    n1.receive('n2', responseTo(before, 2));
    expect(progressOf(n1).mode).toBe('replicate');
    expect(appends(n1)).toEqual([]);
  });

  test('entries that the follower has received but not yet persisted are not resent', () => {
    const n1 = leading();
    propose(n1, 2);
    appends(n1);
    for (let time = 0; time < 3; time += 1) {
      n1.at(n1.now + 100);
      n1.receive('n2', responseTo(n1.state.lastRound, 2, 4));
    }
    expect(appends(n1)).toEqual([]);
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', inflightBytes: 2 * ENTRY_BYTES });
  });

  test('a lost probe (an append that tests where the logs match) is resent, without entries, only after the response to a later heartbeat', () => {
    const n1 = new Single().lead();
    expect(progressOf(n1).probeRound).toBe(1);
    n1.receive('n2', responseTo(1, 0));
    expect(appends(n1)).toEqual([]);
    n1.at(n1.now + 100);
    n1.takeSent();
    n1.receive('n2', responseTo(2, 0));
    expect(ranges(appends(n1))).toEqual(['2..1']);
    n1.receive('n2', responseTo(2, 0));
    expect(appends(n1)).toEqual([]);
    n1.receive('n2', accept(1));
    expect(ranges(appends(n1))).toEqual(['2..2']);
  });

  test('when an append overtakes an earlier one and is rejected, both are resent', () => {
    const n1 = leading();
    propose(n1, 3);
    appends(n1);
    const refused = {
      kind: 'AppendEntriesResponse',
      accepted: false,
      term: 2,
      hintIndex: 2,
      hintTerm: 2,
    } as const;
    n1.receive('n2', { ...refused, rejectedIndex: 3 });
    expect(ranges(appends(n1))).toEqual(['3..5']);
    n1.receive('n2', { ...refused, rejectedIndex: 4 });
    expect(appends(n1)).toEqual([]);
  });

  test('a follower that was unreachable for a long time catches up', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { inflightMessagesMax: 4 } });
    cluster.elect('n1');
    const notToN3 = ({ to }: Envelope) => to.id !== 'n3';
    for (let count = 0; count < 50; count += 1) {
      cluster.propose('n1', `${count}`);
      cluster.settle(notToN3);
    }
    expect(cluster.core('n3').state.log.lastIndex).toBeLessThan(10);
    cluster.run(500);
    expect(cluster.core('n3').state.commitIndex).toBe(52);
  });
});

describe('a peer that restarted', () => {
  test('has its matchIndex reset by the leader, which probes again for where the logs match', () => {
    const n1 = leading();
    propose(n1, 2);
    n1.receive('n2', accept(4));
    n1.receive('n2', responseTo(1, 0), 2);
    expect(progressOf(n1)).toMatchObject({ boot: 2, mode: 'probe', matchIndex: 0, nextIndex: 5 });
    expect(n1.state.commitIndex).toBe(2);
  });

  test('has its messages from before the restart dropped', () => {
    const n1 = leading();
    propose(n1, 1);
    n1.receive('n2', responseTo(1, 0), 2);
    n1.receive('n2', accept(3), 1);
    expect(n1.state.drops).toEqual({ 'stale-boot': 1 });
    expect(progressOf(n1).matchIndex).toBe(0);
  });

  test('with a wiped disk is a different server, whose acknowledgements are dropped', () => {
    const n1 = leading();
    propose(n1, 1);
    n1.persistAll();
    n1.receiveEnvelope({
      clusterId: n1.state.clusterId,
      group: 'main',
      from: { id: 'n2', incarnation: 'emptied', boot: 9 },
      to: { id: 'n1', incarnation: 'n1-incarnation' },
      message: accept(3),
    });
    expect(n1.state.drops).toEqual({ 'not-a-member': 1 });
    expect(n1.state.commitIndex).toBe(2);
  });

  test('a learner is sent only committed entries, and does not count towards commits', () => {
    const configuration = { ...votersOf('n1', 'n3'), learners: [memberOf('n2')] };
    const n1 = new Single({ configuration });
    n1.at(n1.core.deadline ?? 0);
    n1.receive('n3', { kind: 'PreVoteResponse', term: 2, granted: true }).persistAll();
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: true }).persistAll();
    // Nothing is committed yet, so the learner receives only an empty probe.
    expect(ranges(appends(n1))).toEqual(['2..1']);
    n1.receive('n2', accept(1));
    expect(n1.state.commitIndex).toBe(0);
    n1.receive('n3', accept(2));
    expect(n1.state.commitIndex).toBe(2);
    expect(ranges(appends(n1))).toContain('2..2');
  });
});

describe("a peer that needs entries that are not in the leader's cache", () => {
  const oldEntries = (count: number) =>
    logOf(
      votersOf('n1', 'n2', 'n3'),
      Array.from({ length: count }, () => 1),
    );
  /** Returns n1 as leader of term 2 with 9 old entries that are only on disk. Follower n2 has the first 4. */
  function behind(): Single {
    const n1 = new Single({ entries: oldEntries(9) }).lead();
    n1.receive('n2', appendRejected({ term: 2, rejectedIndex: 9, hint: [4, 1] }));
    return n1;
  }

  test('is first probed for where the logs match, without a disk read, and then sent entries loaded from disk', () => {
    const n1 = behind();
    expect(n1.loads).toEqual([]);
    expect(appends(n1)).toMatchObject([{ prevLogIndex: 4, prevLogTerm: 1, entries: [] }]);
    n1.receive('n2', accept(4));
    expect(n1.loads).toMatchObject([{ from: 5, to: 9, loadId: { boot: 1 } }]);
    n1.receive('n2', accept(4));
    expect(n1.loads.length).toBe(1);
    const [load] = n1.loads;
    n1.core.loaded(n1.now, load?.loadId ?? { boot: 0, sequence: 0 }, oldEntries(9).slice(4, 7));
    n1.drain();
    expect(ranges(appends(n1))).toEqual(['5..7']);
    expect(n1.loads[1]).toMatchObject({ from: 8, to: 9 });
    n1.core.loaded(n1.now, n1.loads[1]?.loadId ?? { boot: 0, sequence: 0 }, oldEntries(9).slice(7));
    n1.drain();
    expect(ranges(appends(n1))).toEqual(['8..9', '10..10']);
  });

  test.each([
    { name: 'failed', entries: null },
    { name: 'returned no entries', entries: [] },
    { name: 'returned entries of another term', entries: [command(5, 2)] },
    { name: 'returned the wrong range', entries: [command(6, 1)] },
    { name: 'skipped an entry', entries: [command(5, 1), command(7, 1)] },
  ])('is sent nothing from a disk read that $name, and the read is retried later', ({ entries }) => {
    const n1 = behind();
    n1.receive('n2', accept(4));
    appends(n1);
    const [load] = n1.loads.splice(0);
    n1.core.loaded(n1.now, load?.loadId ?? { boot: 0, sequence: 0 }, entries);
    n1.drain();
    expect(appends(n1)).toEqual([]);
    expect(n1.loads).toEqual([]);
    n1.at(n1.now + 100);
    n1.receive('n2', responseTo(n1.state.lastRound, 4));
    expect(n1.loads).toMatchObject([{ from: 5 }]);
  });

  test('is sent nothing from a disk read that began before a restart, or that completes after the leader stepped down', () => {
    const n1 = behind();
    n1.receive('n2', accept(4));
    const [load] = n1.loads;
    if (load === undefined) throw new Error('a load was expected');
    n1.core.loaded(n1.now, { boot: 7, sequence: load.loadId.sequence }, oldEntries(9).slice(4));
    n1.drain();
    expect(ranges(appends(n1)).filter((range) => range !== '5..4')).toEqual([]);
    n1.receive('n3', { kind: 'Heartbeat', term: 5, round: 1, leaderCommit: 0, freshness: null });
    n1.core.loaded(n1.now, load.loadId, oldEntries(9).slice(4));
    n1.drain();
    expect(appends(n1)).toEqual([]);
  });
});
