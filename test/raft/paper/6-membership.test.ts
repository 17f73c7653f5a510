import { describe, expect, test } from 'vitest';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { isQuorum } from '../../../src/raft/membership/quorum.ts';
import { among, ChangingCluster } from '../changing-cluster.ts';
import { memberOf, votersOf } from '../sample-log.ts';

const configurationOf = (ids: string): Configuration => votersOf(...ids);
const jointOf = (from: string, to: string): Configuration => ({
  ...votersOf(...to),
  outgoing: [...from].map(memberOf),
});

/** Returns every subset of `servers` that is a quorum of the configuration. */
function quorums(configuration: Configuration, servers: string): string[] {
  const sets = Array.from({ length: 2 ** servers.length }, (_, bits) =>
    [...servers].filter((_server, at) => ((bits >> at) & 1) === 1).join(''),
  );
  return sets.filter((set) => isQuorum(configuration, ({ id }) => set.includes(id)));
}

function disjoint(a: Configuration, b: Configuration, servers: string): string[] {
  return quorums(a, servers).flatMap((one) =>
    quorums(b, servers)
      .filter((other) => [...one].every((id) => !other.includes(id)))
      .map((other) => `${one} and ${other}`),
  );
}

describe('why a cluster cannot switch configurations directly (paper 6, figure 10)', () => {
  test('a direct change from three servers to five allows two disjoint majorities', () => {
    expect(disjoint(configurationOf('abc'), configurationOf('abcde'), 'abcde')).toContain('ab and cde');
  });

  test.each([
    ['abc', 'abcde'],
    ['abcde', 'abc'],
    ['abc', 'def'],
    ['ab', 'a'],
    ['a', 'ab'],
    ['abcd', 'bcde'],
  ])('the joint configuration of %s and %s intersects every majority of both', (from, to) => {
    const joint = jointOf(from, to);
    expect(disjoint(configurationOf(from), joint, 'abcdef')).toEqual([]);
    expect(disjoint(joint, configurationOf(to), 'abcdef')).toEqual([]);
    expect(disjoint(joint, joint, 'abcdef')).toEqual([]);
  });
});

/**
 * Returns a cluster of voters a, b, c and caught-up learners d, e. Leader a has appended C_old,new with the
 * new voters a, d, e, and no other server has received it yet.
 */
function enteringJoint(): ChangingCluster {
  const cluster = new ChangingCluster('abc', 'de').ledBy('a', 200);
  const learner = { role: 'learner' } as const;
  cluster.change('a', {
    add: [
      { ...memberOf('d'), ...learner },
      { ...memberOf('e'), ...learner },
    ],
  });
  cluster.run(200);
  cluster.change('a', { promote: ['d', 'e'], remove: ['b', 'c'] });
  return cluster;
}

describe('the two phases of joint consensus (paper 6, figure 11)', () => {
  test('a server uses the latest configuration in its log, committed or not', () => {
    const cluster = enteringJoint();
    expect(cluster.membersAt('a')).toBe('ade|abc|');
    expect(cluster.committedBy('a')).toBe(3);
    expect(cluster.membersAt('b')).toBe('abc||de');
    cluster.settle(among('ab'));
    expect(cluster.membersAt('b')).toBe('ade|abc|');
    expect(cluster.committedBy('b')).toBe(3);
  });

  test('entries are replicated to the servers of both configurations', () => {
    const cluster = enteringJoint();
    cluster.propose('a', 'x');
    const receivers = cluster.network.filter(({ message }) => message.kind === 'AppendEntries');
    expect(new Set(receivers.map(({ to }) => to.id))).toEqual(new Set(['b', 'c', 'd', 'e']));
  });

  test.each(['abc', 'ade', 'ab', 'ad'])(
    'the servers %s alone cannot commit in the joint configuration',
    (ids) => {
      const cluster = enteringJoint();
      cluster.settle(among(ids));
      expect(cluster.committedBy('a')).toBe(3);
    },
  );

  test.each(['abd', 'abe', 'acd', 'bd'])(
    'the servers %s and the leader commit, because they include a majority of both configurations',
    (ids) => {
      const cluster = enteringJoint();
      cluster.settle(among(`a${ids}`));
      expect(cluster.committedBy('a')).toBeGreaterThanOrEqual(4);
    },
  );

  test.each([
    ['b', 'bc'],
    ['d', 'ade'],
    ['b', 'bde'],
  ])('%s is not elected by %s, which is a majority of only one configuration', (candidate, electors) => {
    const cluster = enteringJoint();
    cluster.settle(({ message }) => message.kind !== 'AppendEntriesResponse');
    for (const id of 'abcde') if (!electors.includes(id)) cluster.crash(id);
    if (electors.includes('a')) {
      cluster.crash('a');
      cluster.start('a');
    }
    cluster.run(20_000);
    expect(cluster.leaders, candidate).toEqual([]);
  });

  test.each([...'bde'])(
    'a server from either configuration can become leader and finish the change: %s',
    (candidate) => {
      const cluster = enteringJoint();
      cluster.settle(({ message }) => message.kind !== 'AppendEntriesResponse');
      cluster.crash('a');
      cluster.elect(candidate, ({ message }) => message.kind !== 'AppendEntries');
      cluster.run(5000);
      for (const id of 'de') expect(cluster.membersAt(id)).toBe('ade||');
    },
  );

  test("a configuration entry that only the old leader's log has is rolled back when another leader is elected", () => {
    const cluster = enteringJoint();
    cluster.crash('a');
    cluster.network = [];
    cluster.elect('b', among('bc'));
    cluster.run(2000);
    expect(cluster.membersAt('b')).toBe('abc||de');
    cluster.start('a');
    cluster.run(2000);
    expect(cluster.membersAt('a')).toBe('abc||de');
    expect(cluster.eventsOf('a', 'configuration-changed').at(-1)?.rolledBack).toBe(true);
  });

  test('once C_new is committed, the old servers can be shut down', () => {
    const cluster = enteringJoint();
    cluster.run(1000);
    expect(cluster.outcome('a')).toBe('completed');
    cluster.crash('b');
    cluster.crash('c');
    cluster.propose('a', 'x');
    cluster.run(200);
    expect(cluster.committedBy('a')).toBe(cluster.core('a').state.log.lastIndex);
    cluster.crash('a');
    cluster.run(5000);
    expect(cluster.leaders.map(({ id }) => 'de'.includes(id))).toEqual([true]);
  });
});

describe('new servers, a removed leader and removed servers in a membership change (paper 6)', () => {
  test('new servers with empty logs do not block commits, because they do not vote until they have caught up', () => {
    const cluster = new ChangingCluster('a', 'bcde');
    cluster.runUntil(() => cluster.core('a').state.role === 'leader');
    for (const id of 'bcde') cluster.crash(id);
    cluster.change('a', { add: [...'bcde'].map(memberOf) });
    cluster.propose('a', 'x');
    cluster.run(1000);
    expect(cluster.membersAt('a')).toBe('a||bcde');
    expect(cluster.committedBy('a')).toBe(cluster.core('a').state.log.lastIndex);
  });

  test('a leader that is not in the new configuration steps down only once that configuration is committed', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 200);
    cluster.change('a', { remove: ['a'] });
    // Entry 3 is the joint configuration. Entry 4 is the new one, and its acknowledgements are dropped.
    cluster.run(100, ({ message }) => !('matchIndex' in message) || message.matchIndex < 4);
    expect(cluster.membersAt('a')).toBe('bc||');
    expect(cluster.committedBy('a')).toBe(3);
    expect(cluster.core('a').state.role).toBe('leader');
    cluster.runUntil(() => cluster.core('a').state.role === 'follower');
    expect(cluster.committedBy('a')).toBe(cluster.core('a').state.log.lastIndex);
  });

  test('removed servers do not disrupt the cluster, with or without PreVote', () => {
    for (const preVote of [true, false]) {
      const cluster = new ChangingCluster('abcd', '', { preVote }).ledBy('a', 200);
      cluster.change('a', { remove: ['d'] });
      cluster.run(5000, among('abc'));
      cluster.run(20_000);
      expect(cluster.core('a').state).toMatchObject({ role: 'leader', hardState: { term: 2 } });
    }
  });
});
