import { expect, test } from 'vitest';
import { isJoint } from '../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../src/raft/membership/membership.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { ChangingCluster } from '../changing-cluster.ts';
import { Cluster } from '../cluster.ts';
import { without } from '../cluster-with-leader.ts';
import { memberOf } from '../sample-log.ts';

/**
 * Returns a cluster in which leader a is removing itself from {a, b}. Replica b has appended C_new = {b}, and
 * a has not received the acknowledgement yet.
 */
function clusterAfterLeaderRemoval(): Cluster {
  const cluster = new Cluster(['a', 'b']).ledBy('a', 500);
  cluster.core('a').proposeMembership(cluster.now, { remove: ['a'] }, null);
  cluster.drain(cluster.replica('a'));
  const configuration = () => currentConfiguration(cluster.core('b').state);
  for (let turn = 0; configuration().voters.length > 1 || isJoint(configuration()); turn += 1) {
    const [next] = cluster.network;
    if (next === undefined || turn > 100) throw new Error('b never received C_new');
    cluster.deliver(next);
  }
  cluster.network = [];
  return cluster;
}

test('a replica left as the only voter does not campaign while the old leader, which removed itself, may still be leading', () => {
  const cluster = clusterAfterLeaderRemoval();
  const until = cluster.now + cluster.options.electionTimeoutMinMs;
  for (const act of [() => {}, () => cluster.start('b')]) {
    act();
    cluster.core('b').tick(cluster.now);
    cluster.drain(cluster.replica('b'));
    expect(cluster.core('b').state.role).toBe('follower');
  }
  expect(cluster.core('a').state.role).toBe('leader');
  while (cluster.core('b').state.role !== 'leader') cluster.fireTimer('b');
  expect(cluster.now).toBeGreaterThanOrEqual(until);
});

test('a replica left as the only voter becomes leader as soon as it learns that the configuration that made it so is committed', () => {
  const cluster = clusterAfterLeaderRemoval();
  const before = cluster.now;
  cluster.run(cluster.options.heartbeatIntervalMs + 10);
  expect(cluster.core('a').state.role).toBe('follower');
  expect(cluster.core('b').state.role).toBe('leader');
  expect(cluster.now - before).toBeLessThan(cluster.options.electionTimeoutMinMs);
});

test('a sole voter becomes leader right after a restart if the cluster never had another voter', () => {
  const cluster = new Cluster(['a']);
  cluster.elect('a');
  const { now } = cluster;
  cluster.start('a');
  expect([cluster.core('a').state.role, cluster.now]).toEqual(['leader', now]);
});

test('a sole voter stays leader when it aborts the addition of a voter that became unreachable', () => {
  const cluster = new ChangingCluster('a', 'b', { catchUpTimeoutMs: 3_000 });
  cluster.run(50);
  cluster.change('a', { add: [memberOf('b')] });
  // b catches up, but never receives the joint configuration that makes it a voter.
  const isDelivered = ({ message }: Envelope): boolean =>
    message.kind !== 'AppendEntries' ||
    !message.entries.some((entry) => entry.kind === 'configuration' && isJoint(entry.configuration));
  for (let turn = 0; turn < 400 && cluster.membersAt('a') !== 'ab|a|'; turn += 1) cluster.run(5, isDelivered);
  expect(cluster.membersAt('a')).toBe('ab|a|');
  const { term } = cluster.core('a').state.hardState;
  cluster.run(5_000, without('b'));
  expect(cluster.membersAt('a')).toBe('a||');
  expect(cluster.outcome('a')).toBe('aborted');
  expect(cluster.core('a').state).toMatchObject({ role: 'leader', hardState: { term } });
});
