import { describe, expect, test } from 'vitest';
import type { MissingEntries } from '../../../src/raft/effect.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import { isPastMissing, missingAtStart } from '../../../src/raft/replication/damage.ts';
import { ChangingCluster } from '../changing-cluster.ts';
import type { Cluster } from '../cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';
import { command } from '../sample-log.ts';

const kinds = (cluster: Cluster, id: string): string[] => cluster.replica(id).events.map(({ kind }) => kind);
const missingOf = (cluster: Cluster, id: string): MissingEntries | undefined =>
  cluster.core(id).state.hardState.missing;

/** Returns a cluster of three with leader n1, in which every replica has entries 1 to 8 committed. */
function threeWithEntries(): Cluster {
  const cluster = clusterWithLeader();
  for (let count = 0; count < 6; count += 1) cluster.propose('n1', `${count}`);
  cluster.run(200);
  expect(cluster.replicas.map(({ disk }) => disk.entries.length)).toEqual([8, 8, 8]);
  return cluster;
}

/** Returns `threeWithEntries()` after n2 has restarted with this damage. See `Cluster.damage`. */
function withDamagedFollower(from: number, to: number, unknown = false): Cluster {
  const cluster = threeWithEntries();
  cluster.crash('n2');
  cluster.damage('n2', from, to, unknown);
  cluster.start('n2');
  return cluster;
}

function requestVote(cluster: Cluster, id: string, lastLogIndex: number, lastLogTerm: number): boolean[] {
  const target = cluster.core(id);
  const term = target.state.hardState.term + 1;
  const sent: Message[] = [];
  cluster.onSend = (_replica, { message }) => sent.push(message);
  const from = { id: 'n3', incarnation: 'n3-incarnation', boot: 1 };
  cluster.deliver({
    clusterId: target.state.clusterId,
    group: target.state.group,
    from,
    to: target.state.self,
    message: { kind: 'RequestVote', term, lastLogIndex, lastLogTerm, leadershipTransfer: false },
  });
  return sent.flatMap((message) => (message.kind === 'VoteResponse' ? [message.granted] : []));
}

describe('the last log position that a replica may have acknowledged before its disk lost entries', () => {
  test.each([
    // `known` is from the hard state, `end` is the log end found by recovery, and `missing` is the expected
    // result.
    { known: null, end: undefined, term: 5, missing: null },
    { known: null, end: { index: 7, term: 3 }, term: 5, missing: { index: 7, term: 3 } },
    { known: null, end: null, term: 5, missing: { index: null, term: 5 } },
    { known: { index: 7, term: 3 }, end: undefined, term: 5, missing: { index: 7, term: 3 } },
    { known: { index: 7, term: 3 }, end: { index: 9, term: 2 }, term: 5, missing: { index: 7, term: 3 } },
    { known: { index: 7, term: 3 }, end: { index: 9, term: 3 }, term: 5, missing: { index: 9, term: 3 } },
    {
      known: { index: null, term: 3 },
      end: { index: 9, term: 3 },
      term: 5,
      missing: { index: null, term: 3 },
    },
    { known: { index: null, term: 3 }, end: { index: 4, term: 4 }, term: 5, missing: { index: 4, term: 4 } },
    { known: { index: 7, term: 3 }, end: null, term: 5, missing: { index: null, term: 5 } },
  ])(
    'is the later of the stored position $known and the log end $end found at startup: $missing',
    ({ known, end, term, missing }) => {
      const hardState = { term, votedFor: null, ...(known === null ? {} : { missing: known }) };
      expect(missingAtStart(hardState, end === undefined ? null : { holes: [], end })).toEqual(missing);
    },
  );

  test.each([
    { missing: undefined, index: 1, term: 1, past: true },
    { missing: { index: 7, term: 3 }, index: 7, term: 3, past: true },
    { missing: { index: 7, term: 3 }, index: 6, term: 3, past: false },
    { missing: { index: 7, term: 3 }, index: 1, term: 4, past: true },
    { missing: { index: 7, term: 3 }, index: 99, term: 2, past: false },
    { missing: { index: null, term: 3 }, index: 99, term: 3, past: false },
    { missing: { index: null, term: 3 }, index: 1, term: 4, past: true },
  ])(
    '$missing is reached by a log that ends at index $index in term $term: $past',
    ({ missing, index, term, past }) => {
      expect(isPastMissing(missing, { index, term })).toBe(past);
    },
  );
});

/**
 * Returns a cluster in which only n2 acknowledged entries up to 12, because the disk of leader n1 is slow and
 * that of n3 is full. n2 then lost its entries from 6 on. It cleared its record of missing entries based on
 * the leader's commit index alone, and has received no AppendEntries since.
 */
function repairedWithoutAppends(): { cluster: Cluster; joinAnswers: string[] } {
  const cluster = clusterWithLeader({ messageBytesMax: 40 });
  const joinAnswers: string[] = [];
  cluster.onSend = (_sender, { message }) => {
    if (message.kind === 'JoinAnswer') joinAnswers.push(message.answer);
  };
  cluster.replica('n1').disk.persistsAtOnce = false;
  cluster.diskSpace('n3', 0);
  cluster.run(200);
  for (let count = 0; count < 10; count += 1) cluster.propose('n1', `${count}`);
  cluster.run(300);
  expect(cluster.core('n2').state.durable.index).toBe(12);
  cluster.crash('n2');
  cluster.damage('n2', 6, 12, true);
  cluster.start('n2');
  cluster.run(150, ({ message, to }) => to.id !== 'n2' || message.kind !== 'AppendEntries');
  expect(missingOf(cluster, 'n2')).toBeUndefined();
  expect(cluster.core('n2').state.log.lastIndex).toBe(5);
  return { cluster, joinAnswers };
}

describe('a replica whose disk lost acknowledged but uncommitted entries, and that has recovered all committed ones', () => {
  test('keeps reporting the loss to its leader, so it is not mistaken for a restored backup', () => {
    const { cluster, joinAnswers } = repairedWithoutAppends();
    cluster.run(300);
    expect(cluster.core('n2').state.durable.index).toBe(12);
    expect(joinAnswers).toEqual([]);
  });

  test('can restart before it has regained those entries without being mistaken for a restored backup', () => {
    const { cluster, joinAnswers } = repairedWithoutAppends();
    // The leader's probes reach n2, but the missing entries do not.
    cluster.run(300, ({ message, to }) => {
      return to.id !== 'n2' || message.kind !== 'AppendEntries' || message.prevLogIndex > 5;
    });
    cluster.crash('n2');
    cluster.start('n2');
    cluster.run(300);
    expect(cluster.core('n2').state.durable.index).toBe(12);
    expect(joinAnswers).toEqual([]);
  });
});

describe('a replica whose disk lost entries', () => {
  test('votes as if it still had the entries that it acknowledged', () => {
    const cluster = withDamagedFollower(4, 6);
    expect(missingOf(cluster, 'n2')).toEqual({ index: 8, term: 2 });
    cluster.now += 10_000;
    // The log of n2 now ends at entry 3, but n2 had acknowledged entry 8.
    expect(requestVote(cluster, 'n2', 7, 2)).toEqual([false]);
    expect(requestVote(cluster, 'n2', 8, 2)).toEqual([true]);
  });

  test('votes only for a candidate whose log ends in a later term if it does not know where its own log ended', () => {
    const cluster = withDamagedFollower(7, 8, true);
    expect(missingOf(cluster, 'n2')).toEqual({ index: null, term: 2 });
    cluster.now += 10_000;
    expect(requestVote(cluster, 'n2', 100, 2)).toEqual([false]);
    expect(requestVote(cluster, 'n2', 3, 3)).toEqual([true]);
  });

  test('never campaigns, neither after an election timeout nor on a TimeoutNow', () => {
    const cluster = withDamagedFollower(4, 6);
    cluster.crash('n1');
    cluster.crash('n3');
    cluster.run(20_000);
    expect(cluster.core('n2').deadline).toBeNull();
    expect(cluster.core('n2').state).toMatchObject({ role: 'follower', hardState: { term: 2 } });
    cluster.deliver({
      clusterId: cluster.core('n2').state.clusterId,
      group: cluster.core('n2').state.group,
      from: { id: 'n1', incarnation: 'n1-incarnation', boot: 1 },
      to: cluster.core('n2').state.self,
      message: { kind: 'TimeoutNow', term: 2 },
    });
    expect(cluster.core('n2').state.role).toBe('follower');
    expect(cluster.replica('n2').events).toContainEqual({
      kind: 'message-dropped',
      from: 'n1',
      reason: 'not-fit-to-lead',
    });
  });

  test('remembers the loss across restarts, even after the damaged part of the log is overwritten', () => {
    const cluster = withDamagedFollower(4, 6);
    cluster.abandonRepair('n2');
    // Simulate the leader's entry 4 overwriting the hole and the entries after it.
    cluster.run(30, ({ message }) => message.kind !== 'AppendEntries' || message.entries.length === 0);
    cluster.replica('n2').disk.damage = null;
    cluster.crash('n2');
    cluster.start('n2');
    expect(missingOf(cluster, 'n2')).toEqual({ index: 8, term: 2 });
    cluster.run(500);
    expect(missingOf(cluster, 'n2')).toBeUndefined();
    expect(cluster.replica('n2').disk.hardState).not.toHaveProperty('missing');
  });

  test('accepts no new entries while it fetches the lost ones from its peers, but responds to heartbeats', () => {
    const cluster = withDamagedFollower(4, 6);
    cluster.propose('n1', 'more');
    cluster.run(500, without('n3'));
    expect(cluster.core('n1').state.role).toBe('leader');
    expect(cluster.core('n2').state).toMatchObject({ repairing: true, log: { lastIndex: 3 } });
    expect(cluster.replica('n2').disk.damage?.beyond.map(({ index }) => index)).toEqual([7, 8]);
    expect(kinds(cluster, 'n2')).toContain('message-dropped');

    expect(cluster.repair('n2', 'n1')).toBe(true);
    expect(missingOf(cluster, 'n2')).toBeUndefined();
    cluster.run(500, without('n3'));
    expect(cluster.core('n1').state.commitIndex).toBe(9);
    expect(cluster.replica('n2').disk.entries.map(({ index }) => index)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(kinds(cluster, 'n2').filter((kind) => kind.startsWith('log-'))).toEqual([
      'log-repaired',
      'log-whole',
    ]);
  });

  test('repairs its log from peers that lost different entries, after which a leader is elected', () => {
    const cluster = threeWithEntries();
    for (const [position, id] of ['n1', 'n2', 'n3'].entries()) {
      cluster.crash(id);
      cluster.damage(id, 3 + 2 * position, 4 + 2 * position);
    }
    for (const id of ['n1', 'n2', 'n3']) cluster.start(id);
    cluster.run(5000);
    expect(cluster.leaders).toEqual([]);
    expect(cluster.repair('n1', 'n3')).toBe(true);
    expect(cluster.repair('n2', 'n1')).toBe(true);
    expect(cluster.repair('n3', 'n2')).toBe(true);
    cluster.run(5000);
    expect(cluster.leaders).toHaveLength(1);
    for (const { applied } of cluster.replicas)
      expect(applied.map(({ index }) => index).slice(0, 8)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('is repaired by normal replication if no peer can supply the missing entries', () => {
    const cluster = withDamagedFollower(4, 6);
    cluster.abandonRepair('n2');
    cluster.run(500);
    expect(cluster.replica('n2').disk.entries.map(({ index }) => index)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(missingOf(cluster, 'n2')).toBeUndefined();
  });

  test('recovers from a lost tail, within the same term, once it has all that the leader committed', () => {
    const cluster = withDamagedFollower(7, 8, true);
    cluster.run(500);
    expect(cluster.core('n2').state.hardState).toMatchObject({ term: 2 });
    expect(missingOf(cluster, 'n2')).toBeUndefined();
    expect(cluster.replica('n2').reads).toEqual([]);
    expect(kinds(cluster, 'n2')).toContain('log-whole');
    // n2 can be elected again.
    cluster.crash('n1');
    cluster.elect('n2');
    expect(cluster.core('n2').state.role).toBe('leader');
  });

  test('recovers from a lost tail only once the replacement entries are durable', () => {
    const cluster = withDamagedFollower(7, 8, true);
    const { disk } = cluster.replica('n2');
    cluster.run(30, ({ to, message }) => to.id !== 'n2' || message.kind !== 'AppendEntries');
    disk.persistsAtOnce = false;
    cluster.run(500);
    expect(cluster.core('n2').state).toMatchObject({ verifiedIndex: 8, durable: { index: 6 } });
    expect(missingOf(cluster, 'n2')).toEqual({ index: 8, term: 2 });
    cluster.persist('n2');
    expect(missingOf(cluster, 'n2')).toBeUndefined();
    // The cleared record is not durable yet, so after a crash the replica has to clear it again.
    cluster.crash('n2');
    cluster.start('n2');
    expect(disk.hardState.missing).toEqual({ index: 8, term: 2 });
    cluster.persist('n2');
    expect(disk.hardState).not.toHaveProperty('missing');
  });

  test('is not mistaken for a restored backup (boot-went-back), because it reports the loss itself', () => {
    const cluster = threeWithEntries();
    const joinAnswers: string[] = [];
    cluster.onSend = (_replica, { message }) => {
      if (message.kind === 'JoinAnswer') joinAnswers.push(message.answer);
    };
    cluster.crash('n2');
    cluster.damage('n2', 4, 8, true);
    cluster.start('n2');
    cluster.run(500);
    expect(joinAnswers).toEqual([]);
    // If the replica does not report the loss, the same disk looks as if it was rolled back.
    cluster.crash('n2');
    cluster.damage('n2', 4, 8, true);
    cluster.replica('n2').disk.damage = null;
    cluster.start('n2');
    cluster.run(500);
    expect(joinAnswers).toContain('boot-went-back');
  });

  test('clears its known leader after an election timeout without contact', () => {
    const cluster = withDamagedFollower(4, 6);
    cluster.run(500, without('n3'));
    expect(cluster.core('n2').state.leader?.id).toBe('n1');
    cluster.crash('n1');
    cluster.crash('n3');
    cluster.run(cluster.options.electionTimeoutMaxMs + 10);
    expect(cluster.core('n2').state).toMatchObject({ leader: null, role: 'follower' });
    expect(cluster.core('n2').deadline).toBeNull();
  });

  test('from both the end and the middle of its log keeps the loss recorded in its hard state until the repair of the middle has ended', () => {
    const cluster = withDamagedFollower(8, 8, true);
    cluster.network = [];
    cluster.crash('n2');
    // The hole is above the commit index that the leader will report, so that report alone would clear the
    // record.
    cluster.crash('n3');
    cluster
      .replica('n2')
      .disk.entries.push(command(8, 2, 'not committed'), command(9, 2, 'lost'), command(10, 2));
    cluster.damage('n2', 9, 9);
    cluster.start('n2');
    expect(missingOf(cluster, 'n2')).toEqual({ index: null, term: 2 });
    cluster.run(500);
    expect(cluster.core('n2').state.repairing).toBe(true);
    expect(missingOf(cluster, 'n2')).toEqual({ index: null, term: 2 });
    cluster.abandonRepair('n2');
    // The entries after the hole are truncated on disk before the record is cleared.
    expect(cluster.replica('n2').disk.damage).toBeNull();
    cluster.run(500);
    expect(missingOf(cluster, 'n2')).toBeUndefined();
    expect(cluster.replica('n2').disk.hardState).not.toHaveProperty('missing');
  });
});

test.each([
  ['is down', 'abc', () => true, false],
  [
    'never learns where its log ended',
    'abc',
    ({ message }: Envelope) => message.kind !== 'ReadIndexRequest',
    true,
  ],
  ['is needed for the old majority', 'ab', () => true, true],
])('a damaged voter that %s can be removed', (_, voters, passes, isRunning) => {
  const cluster = new ChangingCluster(voters);
  cluster.elect('a');
  cluster.propose('a', 'lost');
  cluster.run(200);
  cluster.crash('b');
  cluster.damage('b', 3, 3, true);
  if (isRunning) cluster.start('b');
  cluster.change('a', { remove: ['b'] });
  cluster.runUntil(() => cluster.outcome('a') !== undefined, passes);
  expect(cluster.outcome('a')).toBe('completed');
});

test.each(['remove', 'demote'])(
  'a change to %s the leader waits for a damaged voter that the new majority needs',
  (verb) => {
    const cluster = new ChangingCluster('abc');
    cluster.elect('a');
    cluster.propose('a', 'lost');
    cluster.run(200);
    cluster.crash('b');
    cluster.damage('b', 3, 3, true);
    cluster.start('b');
    cluster.change('a', { [verb]: ['a'] });
    cluster.run(500, ({ message }) => message.kind !== 'ReadIndexRequest');
    expect(cluster.core('a').state.role).toBe('leader');
    cluster.runUntil(() => ['b', 'c'].some((id) => cluster.core(id).state.role === 'leader'));
    expect(cluster.outcome('a')).toBe('completed');
  },
);
