import { describe, expect, test } from 'vitest';
import type { JoinOutcome } from '../../../src/raft/message.ts';
import { heartbeatResponse, requestVote } from '../../support/messages.ts';
import { among, ChangingCluster } from '../changing-cluster.ts';
import { clusterId, group, memberOf, replica } from '../sample-log.ts';

/**
 * Regression tests for interactions between membership changes, unreachable members and clock jumps. Each was
 * found as a failing schedule.
 */

/**
 * Delivers a heartbeat response in which the second incarnation of `id` acknowledges the leader's entire log.
 */
function catchUp(cluster: ChangingCluster, leader: string, id: string): void {
  const { state } = cluster.core(leader);
  const { lastIndex } = state.log;
  cluster.core(leader).receive(cluster.now, {
    clusterId,
    group,
    from: replica(id, 1, 2),
    to: { id: leader, incarnation: `${leader}-incarnation` },
    message: heartbeatResponse({ term: state.hardState.term, round: state.lastRound, matchIndex: lastIndex }),
  });
  cluster.drain(cluster.replica(leader));
}

/** Delivers messages one at a time until the joint configuration is in effect on `leader`. */
function runUntilJoint(cluster: ChangingCluster, leader: string): void {
  for (let step = 0; cluster.configurationOf(leader).outgoing.length === 0; step += 1) {
    if (step > 2000) throw new Error('the leader never entered the joint configuration');
    const [envelope] = cluster.network;
    if (envelope === undefined) cluster.fireTimer(leader);
    else cluster.deliver(envelope);
  }
}

describe('a sole voter that is being replaced', () => {
  const replacing = (): ChangingCluster => {
    const cluster = new ChangingCluster('a', 'b');
    cluster.elect('a');
    cluster.change('a', { replace: [{ id: 'a', by: memberOf('b') }] });
    runUntilJoint(cluster, 'a');
    return cluster;
  };

  test('cannot win an election alone in the joint configuration, and a leader is elected once it can reach its successor again', () => {
    const cluster = replacing();
    cluster.network = [];
    cluster.crash('a');
    cluster.start('a');
    cluster.run(3000, () => false);
    expect(cluster.leaders).toEqual([]);
    cluster.run(10_000);
    expect(cluster.leaders).toHaveLength(1);
  });

  test('aborts the change and stays leader when its successor is unreachable', () => {
    const cluster = replacing();
    cluster.run(10_000, () => false);
    expect(cluster.membersAt('a')).toBe('a||');
    expect(cluster.core('a').state.role).toBe('leader');
    expect(cluster.outcome('a')).toBe('aborted');
  });
});

describe('when the new voters become unreachable in the joint configuration', () => {
  test('the leader aborts the change and returns to the old voters', () => {
    const cluster = new ChangingCluster('ab', 'cd').ledBy('a', 500);
    cluster.change('a', { add: [memberOf('c'), memberOf('d')] });
    runUntilJoint(cluster, 'a');
    cluster.run(5000, among('ab'));
    expect(cluster.outcome('a')).toBe('aborted');
    expect(cluster.membersAt('b')).toBe('ab||');
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['a']);
  });

  test('the leader steps down if the old voters are unreachable too', () => {
    const cluster = new ChangingCluster('ab', 'cd').ledBy('a', 500);
    cluster.change('a', { add: [memberOf('c'), memberOf('d')] });
    runUntilJoint(cluster, 'a');
    cluster.run(2000, () => false);
    expect(cluster.core('a').state.role).not.toBe('leader');
    expect(cluster.outcome('a')).toBe('superseded');
  });
});

describe('a member that is removed and added again with the same storage (incarnation)', () => {
  test('does not consider itself removed when it replays its removal while catching up', () => {
    const cluster = new ChangingCluster('abc', '', { messageBytesMax: 64 }).ledBy('a', 500);
    cluster.change('a', { remove: ['c'] });
    cluster.runUntil(() => cluster.outcome('a') === 'completed', among('ab'));
    cluster.run(6000, among('ab'));
    for (let count = 0; count < 40; count += 1) cluster.propose('a', `x${count}`);
    cluster.run(500, among('ab'));
    cluster.change('a', { add: [memberOf('c')] });
    cluster.runUntil(() => cluster.eventsOf('a', 'membership-ended').length === 2);
    cluster.run(2000);
    expect(cluster.membersAt('c')).toBe('abc||');
    expect(cluster.eventsOf('c', 'removed')).toEqual([]);
  });

  test('does not consider itself removed when the leader crashes just after replicating the removal to it', () => {
    const cluster = new ChangingCluster('abcd', '', { messageBytesMax: 200, inflightMessagesMax: 1 }).ledBy(
      'a',
      300,
    );
    cluster.crash('c');
    cluster.change('a', { remove: ['c'] });
    cluster.run(6000);
    const removedAt = cluster.committedBy('a');
    for (let count = 0; count < 40; count += 1) cluster.propose('a', `${count}`);
    cluster.run(200);
    cluster.change('a', { add: [memberOf('c')] });
    cluster.run(50);
    cluster.start('c');
    const hasReachedRemoval = (): boolean => cluster.core('c').state.log.lastIndex >= removedAt;
    cluster.runUntil(hasReachedRemoval, ({ to }) => to.id !== 'c' || !hasReachedRemoval());
    expect(cluster.membersAt('c')).toBe('abd||');
    cluster.crash('a');
    cluster.run(5000);
    expect(cluster.eventsOf('c', 'removed')).toEqual([]);
    expect(cluster.membersAt('c')).toMatch('c');
  });
});

describe('adding voters when one of them cannot catch up', () => {
  test('is aborted after catchUpTimeoutMs, even if another new voter keeps receiving entries', () => {
    const cluster = new ChangingCluster('abc', 'de').ledBy('a', 500);
    cluster.change('a', { add: [memberOf('d'), memberOf('e')] });
    const seconds = cluster.options.catchUpTimeoutMs / 1000;
    const write = (count: number): void => {
      for (let second = 0; second < count; second += 1) {
        cluster.propose('a', `w${second}`);
        cluster.run(1000, among('abcd'));
      }
    };
    write(seconds - 2);
    expect(cluster.outcome('a')).toBeUndefined();
    write(5);
    expect(cluster.outcome('a')).toBe('aborted');
  });

  test('does not enter the joint configuration if a voter that had caught up falls behind again', () => {
    const cluster = new ChangingCluster('ab', 'de').ledBy('a', 500);
    cluster.change('a', { add: [memberOf('d'), memberOf('e')] });
    cluster.run(1000, among('abd'));
    expect(cluster.core('a').state.change?.catchUp.map(({ caughtUp }) => caughtUp)).toEqual([true, false]);
    const starved = ({ to, message }: { to: { id: string }; message: { kind: string } }): boolean =>
      to.id !== 'd' || message.kind !== 'AppendEntries';
    for (let count = 0; count < 200; count += 1) {
      cluster.propose('a', `w${count}`);
      cluster.run(20, (envelope) => starved(envelope) && among('abd')(envelope));
    }
    cluster.run(3000, starved);
    expect(cluster.history('a')).not.toContain('abde|ab|');
  });

  test('is aborted when the snapshot sent to that voter keeps failing its digest check', () => {
    const cluster = new ChangingCluster('abc', 'd', { snapshotChunkBytes: 400 }).ledBy('a', 500);
    for (let count = 0; count < 20; count += 1) cluster.propose('a', `x${count}`);
    cluster.run(500);
    cluster.compact('a');
    const data = cluster.replica('a').disk.snapshots.at(-1)?.data;
    if (data !== undefined) data[10] = (data[10] ?? 0) ^ 1;
    cluster.change('a', { add: [memberOf('d')] });
    cluster.run(3 * cluster.options.catchUpTimeoutMs);
    expect(cluster.outcome('a')).toBe('aborted');
  });
});

describe('automatic replacement of an unresponsive member by the same node with a new storage (incarnation)', () => {
  const silentFor600Ms = (): ChangingCluster => {
    const cluster = new ChangingCluster('abc').ledBy('a', 3000);
    cluster.run(600, among('ac'));
    expect(cluster.requestJoin('a', { id: 'b', generation: 2 })).toBe('replacing');
    return cluster;
  };

  test('is aborted when the old incarnation responds again', () => {
    const cluster = silentFor600Ms();
    cluster.run(2000, ({ to }) => to.incarnation !== 'b-incarnation-2');
    expect(cluster.outcome('a')).toBe('aborted');
    expect(cluster.membersAt('a')).toBe('abc||');
    expect(cluster.configurationOf('a').retired).toEqual([]);
  });

  test("does not refuse the old incarnation's JoinRequest as retired before the change is committed", () => {
    const cluster = silentFor600Ms();
    cluster.run(200, among('ac'));
    for (let round = 0; round < 3; round += 1) catchUp(cluster, 'a', 'b');
    expect(cluster.configurationOf('a').outgoing).not.toEqual([]);
    expect(cluster.requestJoin('a', { id: 'b', generation: 1 })).toBe('listed');
    cluster.abort('a');
    expect(cluster.requestJoin('a', { id: 'b', generation: 2 })).toBe('waiting-for-change');
  });

  test('does not start when the member only seems unresponsive because the leader was paused', () => {
    for (const stray of [
      { id: 'b', generation: 2 },
      { id: 'b', generation: 1, boot: 2, address: 'elsewhere:1' },
    ]) {
      const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 3000);
      cluster.now += 700;
      expect(cluster.requestJoin('a', stray)).not.toBe('replacing');
      cluster.run(2000);
      expect(cluster.membersAt('a')).toBe('abc||');
      expect(cluster.configurationOf('a').voters.map(({ address }) => address)).toContain('b:1');
    }
  });

  test("continues with the newest incarnation when the member's disk is wiped a second time", () => {
    const cluster = new ChangingCluster('abcde').ledBy('a', 2000);
    cluster.wipe('b');
    cluster.run(1500, among('acde'));
    expect(cluster.requestJoin('a', { id: 'b', generation: 2 })).toBe('replacing');
    cluster.run(300, among('acde'));
    cluster.crash('a');
    cluster.run(5000, among('cde'));
    const second = cluster.leaders[0]?.id ?? '';
    cluster.wipe('b');
    expect(cluster.requestJoin(second, { id: 'b', generation: 3 })).toBe('replacing');
    cluster.run(300, among('cde'));
    cluster.start('a');
    cluster.crash(second);
    cluster.run(5000, among('acde'));
    cluster.start(second);
    cluster.run(30_000, ({ to }) => to.id !== 'b' || to.incarnation === 'b-incarnation-3');
    const third = cluster.leaders[0]?.id ?? '';
    const { voters, learners } = cluster.configurationOf(third);
    expect(voters.map(({ incarnation }) => incarnation)).toContain('b-incarnation-3');
    expect(learners).toEqual([]);
  });
});

test('a member that is demoted while it rejoins with a wiped disk replaces its old identity as a learner', () => {
  const cluster = new ChangingCluster('abcd').ledBy('a', 2000);
  cluster.wipe('b');
  cluster.run(1500, among('acd'));
  expect(cluster.requestJoin('a', { id: 'b', generation: 2 })).toBe('replacing');
  cluster.run(300, among('acd'));
  cluster.crash('a');
  cluster.run(5000, among('cd'));
  cluster.start('a');
  cluster.run(5000, among('acd'));
  const leader = cluster.leaders[0]?.id ?? '';
  expect(cluster.change(leader, { demote: ['b'] })).toMatchObject({ accepted: true });
  cluster.run(30_000, ({ to }) => to.id !== 'b' || to.incarnation === 'b-incarnation-2');
  expect(cluster.configurationOf(leader).learners.map(({ incarnation }) => incarnation)).toEqual([
    'b-incarnation-2',
  ]);
});

test('a membership change that is waiting for a member whose disk was wiped to catch up is aborted, so that the member can rejoin', () => {
  const cluster = new ChangingCluster('abc', 'd').ledBy('a', 2000);
  cluster.change('a', { add: [{ ...memberOf('d'), role: 'learner' }] });
  cluster.run(2000);
  expect(cluster.outcome('a')).toBe('completed');
  cluster.wipe('d');
  cluster.propose('a', 'what it lacks');
  cluster.change('a', { promote: ['d'] });
  cluster.run(3000);
  expect(cluster.requestJoin('a', { id: 'd', generation: 2 })).toBe('waiting-for-change');
  expect(cluster.eventsOf('a', 'membership-ended').at(-1)).toMatchObject({
    outcome: 'aborted',
    reason: 'd lost its data and is asking to rejoin',
  });
  expect(cluster.requestJoin('a', { id: 'd', generation: 2 })).toBe('replacing');
});

test('a membership change is refused if it would have to wait for a wiped member to catch up', () => {
  const cluster = new ChangingCluster('ab', 'd', { replacement: 'approved' }).ledBy('a', 2000);
  cluster.change('a', { add: [{ ...memberOf('d'), role: 'learner' }] });
  cluster.run(2000);
  cluster.wipe('d');
  cluster.run(3000);
  expect(cluster.requestJoin('a', { id: 'd', generation: 2 })).toBe('waiting-for-operator');
  expect(cluster.change('a', { promote: ['d'] })).toMatchObject({
    accepted: false,
    reason: 'change-in-progress',
    why: 'd lost its data and is asking to rejoin; it must be readmitted first',
  });
});

test("a JoinRequest from a node's earlier incarnation does not abort a change that adds its current incarnation", () => {
  const cluster = new ChangingCluster('abc', 'd').ledBy('a', 2000);
  expect(cluster.requestJoin('a', { id: 'd', generation: 1 })).toBe('waiting-for-operator');
  cluster.wipe('d');
  cluster.run(500);
  expect(cluster.requestJoin('a', { id: 'd', generation: 2 })).toBe('waiting-for-operator');
  cluster.run(500);
  cluster.change('a', { add: [{ ...memberOf('d'), incarnation: 'd-incarnation-2' }] });
  // The entry that adds d is committed before d responds for the first time.
  cluster.run(100, among('abc'));
  cluster.run(3000);
  expect(cluster.outcome('a')).toBe('completed');
});

/** A pause of the leader must not make a peer that was already unreachable count as being in contact. */
describe('a leader that was paused briefly', () => {
  const pauseLeader = (cluster: ChangingCluster): void => {
    cluster.now += 450;
    cluster.run(0);
    expect(cluster.core('a').state.clockAnomalies).toBe(1);
  };

  test('still replaces the old identity of a member that rejoins with a wiped disk', () => {
    const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 2000);
    cluster.wipe('b');
    cluster.run(1000);
    expect(cluster.requestJoin('a', { id: 'b', generation: 2 })).toBe('replacing');
    pauseLeader(cluster);
    cluster.run(5000);
    expect(cluster.outcome('a')).toBe('completed');
    expect(cluster.configurationOf('a').voters.map(({ incarnation }) => incarnation)).toContain(
      'b-incarnation-2',
    );
  });

  test('detects that a member whose disk was wiped no longer responds under its old identity, despite repeated pauses', () => {
    const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 2000);
    cluster.wipe('b');
    const answers = new Set<JoinOutcome | undefined>();
    for (let turn = 0; turn < 10; turn += 1) {
      cluster.run(200);
      cluster.now += 390;
      answers.add(cluster.requestJoin('a', { id: 'b', generation: 2 }));
    }
    expect(cluster.core('a').state.clockAnomalies).toBeGreaterThan(3);
    expect(answers).toContain('replacing');
  });

  test('does not enter a joint configuration that has no live majority', () => {
    const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 2000);
    cluster.crash('b');
    cluster.run(1000);
    cluster.change('a', { remove: ['c'] });
    pauseLeader(cluster);
    cluster.run(1000);
    expect(cluster.history('a')).toEqual([]);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['a']);
  });

  test('does not count a crashed peer as alive because of a response buffered during the pause', () => {
    const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 2000);
    cluster.fireTimer('a');
    for (const envelope of cluster.network.filter(({ to }) => to.id === 'b')) cluster.deliver(envelope);
    expect(cluster.inFlight('HeartbeatResponse', 'a')).toHaveLength(1);
    cluster.crash('b');
    cluster.now += 1000;
    cluster.settle();
    cluster.change('a', { remove: ['c'] });
    cluster.run(1000);
    expect(cluster.history('a')).toEqual([]);
  });

  test('does not transfer leadership to a peer that crashed before the pause', () => {
    const cluster = new ChangingCluster('ab', '', { clockGapMs: 250 }).ledBy('a', 2000);
    cluster.crash('b');
    cluster.run(100);
    pauseLeader(cluster);
    expect(cluster.transfer('a')).toMatchObject({ accepted: false, reason: 'nobody-fit' });
  });
});

describe('answers to a JoinRequest', () => {
  test('a leader without recent contact with a quorum does not decide the request, and tells the requester to wait', () => {
    const cluster = new ChangingCluster('abc', '', { clockGapMs: 250 }).ledBy('a', 3000);
    expect(cluster.requestJoin('a', { id: 'x', generation: 1 })).toBe('waiting-for-operator');
    cluster.now += 700;
    expect(cluster.requestJoin('a', { id: 'x', generation: 1 })).toBe('waiting-for-change');
  });
});

describe('a data directory restored from an older copy', () => {
  test('is detected by a leader to which the replica had acknowledged more entries, which refuses it with boot-went-back', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 500);
    const backup = structuredClone(cluster.replica('b').disk);
    cluster.propose('a', 'precious');
    cluster.settle(among('ab'));
    cluster.crash('b');
    cluster.replica('b').disk = backup;
    cluster.start('b');
    const answers: string[] = [];
    cluster.onSend = (_sender, { message }) => {
      if (message.kind === 'JoinAnswer') answers.push(message.answer);
    };
    cluster.run(2000, among('ab'));
    expect(answers).toContain('boot-went-back');
  });

  test('is not suspected when an ordinary restart loses only unacknowledged entries', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 500);
    cluster.replica('b').disk.persistsAtOnce = false;
    cluster.propose('a', 'never acknowledged by b');
    cluster.settle();
    cluster.crash('b');
    cluster.start('b');
    const answers: string[] = [];
    cluster.onSend = (_sender, { message }) => {
      if (message.kind === 'JoinAnswer') answers.push(message.answer);
    };
    cluster.run(2000);
    expect(answers).toEqual([]);
  });

  test("does not make the leader drop the original's messages when it runs alongside the original, even without pre-vote", () => {
    const cluster = new ChangingCluster('abc', '', { preVote: false }).ledBy('a', 1000);
    cluster.core('a').receive(cluster.now, {
      clusterId,
      group,
      from: replica('b', 2),
      to: { id: 'a', incarnation: 'a-incarnation' },
      message: requestVote({ term: 9, lastLog: [1, 1] }),
    });
    cluster.drain(cluster.replica('a'));
    cluster.run(2000);
    expect(cluster.core('a').state.drops['stale-boot'] ?? 0).toBe(0);
  });
});
