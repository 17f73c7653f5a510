import { describe, expect, test } from 'vitest';
import { members } from '../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { ChangingCluster, namesIn } from '../changing-cluster.ts';
import { memberOf } from '../sample-log.ts';

/** Delivers a JoinRequest from c to `to`, and returns the answer. */
function requestJoin(cluster: ChangingCluster, to: string, from = cluster.core('c').state.self) {
  const target = cluster.replica(to);
  target.core?.receive(cluster.now, {
    clusterId: null,
    group: 'main',
    from,
    to: { id: to, incarnation: null },
    message: { kind: 'JoinRequest', address: 'c:1', metadata: {}, lastLogIndex: 0 },
  });
  cluster.drain(target);
  return cluster.inFlight('JoinAnswer', 'c').at(-1)?.answer;
}

describe('a membership change', () => {
  test('adds a voter as a learner first, waits for it to catch up, and then passes through the joint configuration', () => {
    const cluster = new ChangingCluster('abc', 'd');
    cluster.elect('a');
    cluster.propose('a', 'x', 'y');
    cluster.settle();
    expect(cluster.change('a', { add: [memberOf('d')] })).toMatchObject({ accepted: true });
    cluster.run(3000);
    expect(cluster.outcome('a')).toBe('completed');
    expect(cluster.history('a').slice(-3)).toEqual(['abc||d', 'abcd|abc|', 'abcd||']);
    for (const id of 'abcd') expect(cluster.membersAt(id), id).toBe('abcd||');
    expect(cluster.replica('d').applied.length).toBe(cluster.replica('a').applied.length);
  });

  test('removes a follower, which then has no leader and no timers, and needs an operator to rejoin', () => {
    const cluster = new ChangingCluster('abc');
    cluster.elect('a');
    cluster.change('a', { remove: ['c'] });
    cluster.run(3000);
    expect(cluster.outcome('a')).toBe('completed');
    expect(cluster.core('a').state.progress.map(({ member }) => member.id)).toEqual(['b']);
    expect(cluster.core('c').deadline).toBeNull();
    expect(cluster.core('c').state).toMatchObject({ leader: null, wasMember: true });
    expect(requestJoin(cluster, 'a')).toBe('waiting-for-operator');
  });

  test('removes the leader, which steps down once the change is committed', () => {
    const cluster = new ChangingCluster('abc');
    cluster.elect('a');
    cluster.change('a', { remove: ['a'] });
    cluster.run(3000);
    expect(cluster.eventsOf('a', 'removed')).toHaveLength(1);
    expect(cluster.core('a').state.role).toBe('follower');
    expect(cluster.leaders.map(({ id }) => id)).toHaveLength(1);
    expect(cluster.membersAt('b')).toBe('bc||');
  });

  test('shrinks a cluster from two voters to one and grows it back to two', () => {
    const cluster = new ChangingCluster('ab');
    cluster.elect('a');
    cluster.change('a', { remove: ['b'] });
    cluster.run(5000);
    expect(cluster.membersAt('a')).toBe('a||');
    cluster.propose('a', 'alone');
    cluster.run(100);
    expect(cluster.core('a').state.commitIndex).toBe(cluster.core('a').state.log.lastIndex);
    expect(cluster.core('a').deadline).toBeNull();
    expect(cluster.change('a', { add: [memberOf('b')] })).toMatchObject({ accepted: true });
    cluster.run(5000);
    expect(cluster.membersAt('a')).toBe('ab||');
    expect(cluster.core('a').state.role).toBe('leader');
  });

  test('is refused with a specific reason while it cannot start', () => {
    const cluster = new ChangingCluster('abc', 'd');
    expect(cluster.change('a', { remove: ['b'] })).toMatchObject({ reason: 'not-leader' });
    cluster.elect('a', ({ message }) => message.kind !== 'AppendEntries');
    expect(cluster.change('a', { remove: ['b'] })).toMatchObject({ reason: 'term-not-committed' });
    cluster.run(200);
    expect(cluster.change('a', { remove: ['b'] }, '9.9')).toMatchObject({ reason: 'configuration-changed' });
    const { id } = cluster.configurationOf('a');
    expect(cluster.change('a', { add: [memberOf('d')] }, id)).toMatchObject({ accepted: true });
    expect(cluster.change('a', { remove: ['b'] })).toMatchObject({ reason: 'change-in-progress' });
  });

  test('can be aborted during catch-up, which restores the old configuration', () => {
    const cluster = new ChangingCluster('abc', 'd');
    cluster.crash('d');
    cluster.elect('a');
    cluster.change('a', { add: [memberOf('d')] });
    cluster.run(500);
    expect(cluster.membersAt('a')).toBe('abc||d');
    cluster.abort('a');
    cluster.run(500);
    expect(cluster.outcome('a')).toBe('aborted');
    expect(cluster.membersAt('b')).toBe('abc||');
  });

  test('is aborted when the new member makes no progress for catchUpTimeoutMs', () => {
    const cluster = new ChangingCluster('abc', 'd');
    cluster.crash('d');
    cluster.elect('a');
    cluster.change('a', { add: [memberOf('d')] });
    cluster.run(cluster.options.catchUpTimeoutMs - 1000);
    expect(cluster.outcome('a')).toBeUndefined();
    cluster.run(2000);
    expect(cluster.outcome('a')).toBe('aborted');
  });
});

describe('a member that restarts with a wiped disk', () => {
  test('automatically replaces its old identity (incarnation) in the configuration, but only after that has stopped responding', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 2000);
    cluster.wipe('c');
    expect(requestJoin(cluster, 'b')).toBe('ask-leader');
    expect(requestJoin(cluster, 'a')).toBe('member-is-alive');
    cluster.run(cluster.options.electionTimeoutMinMs);
    expect(requestJoin(cluster, 'a')).toBe('replacing');
    cluster.run(5000);
    expect(cluster.outcome('a')).toBe('completed');
    const configuration = cluster.configurationOf('c');
    expect(namesIn(configuration)).toBe('abc||');
    expect(configuration.retired).toEqual([{ id: 'c', incarnation: 'c-incarnation' }]);
    expect(members(configuration).find(({ id }) => id === 'c')?.incarnation).toBe('c-incarnation-2');
    expect(requestJoin(cluster, 'a', { id: 'c', incarnation: 'c-incarnation', boot: 9 })).toBe('retired');
  });

  test('does not consider itself removed when the change that readmits it is aborted, and can ask to join again', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 2000);
    cluster.wipe('c');
    cluster.run(1000);
    expect(requestJoin(cluster, 'a')).toBe('replacing');
    // c receives the log, but its acknowledgements are dropped.
    const acknowledgesLog = ({ from, message }: Envelope) =>
      from.id === 'c' && 'matchIndex' in message && message.matchIndex === 3;
    cluster.run(300, (envelope) => !acknowledgesLog(envelope));
    expect(cluster.membersAt('c')).toBe('abc||c');
    expect(cluster.committedBy('c')).toBe(3);
    expect(cluster.core('c').state.wasMember).toBe(false);
    cluster.abort('a');
    cluster.run(2000);
    expect(cluster.core('c').state).toMatchObject({ leader: null, wasMember: false });
    expect(requestJoin(cluster, 'a')).toBe('replacing');
    cluster.run(2000);
    expect(cluster.core('c').state.wasMember).toBe(true);
  });

  test('is readmitted even if the leader changes in the meantime', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 2000);
    cluster.wipe('c');
    cluster.run(1000);
    const skipsC = ({ to }: { to: { id: string } }): boolean => to.id !== 'c';
    expect(requestJoin(cluster, 'a')).toBe('replacing');
    cluster.run(300, skipsC);
    expect(cluster.membersAt('b')).toBe('abc||c');
    cluster.crash('a');
    cluster.start('a');
    cluster.run(10_000);
    expect(cluster.membersAt('b')).toBe('abc||');
    expect(cluster.configurationOf('b').retired).toHaveLength(1);
  });
});
