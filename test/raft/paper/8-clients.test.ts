import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { clusterWithLeader } from '../cluster-with-leader.ts';

const notAppends = ({ message }: Envelope): boolean => !message.kind.startsWith('Append');

describe('client interaction (paper 8)', () => {
  test('only the leader accepts proposals, and a follower knows which replica that is', () => {
    const cluster = clusterWithLeader();
    expect(cluster.propose('n2', 'x')).toEqual({ accepted: false, reason: 'not-leader' });
    expect(cluster.core('n2').state.leader?.id).toBe('n1');
  });

  test('a retried command becomes a second entry, so it can be executed twice', () => {
    const cluster = clusterWithLeader();
    cluster.propose('n1', 'x');
    cluster.settle();
    cluster.crash('n1');
    cluster.now += 1000;
    cluster.elect('n2');
    cluster.propose('n2', 'x');
    cluster.run(300);
    const commands = cluster.replica('n2').applied.filter(({ kind }) => kind === 'command');
    expect(commands).toHaveLength(2);
  });

  test('each leader commits a no-op entry at the start of its term', () => {
    const cluster = clusterWithLeader();
    expect(cluster.replica('n1').applied.map(({ kind, term }) => `${kind} ${term}`)).toEqual([
      'configuration 1',
      'noop 2',
    ]);
  });

  test('a new leader grants no read until its no-op is committed', () => {
    const cluster = clusterWithLeader();
    cluster.propose('n1', 'x');
    cluster.settle(({ to }) => to.id !== 'n3');
    cluster.crash('n1');
    cluster.now += 1000;
    // x is committed. n2 has the entry, but does not know that it is committed.
    cluster.elect('n2', notAppends);
    expect(cluster.core('n2').state.commitIndex).toBe(2);
    const readId = cluster.read('n2');
    // A quorum acknowledges the heartbeats, so the leadership of n2 is confirmed.
    for (let round = 0; round < 4; round += 1) cluster.run(100, notAppends);
    expect(cluster.core('n2').state.quorumConfirmedAt).not.toBe(null);
    expect(cluster.grantedAt('n2', readId)).toBe(null);
    cluster.run(200);
    expect(cluster.grantedAt('n2', readId)).toBe(4);
  });

  test('a leader exchanges heartbeats with a majority before it grants a read', () => {
    const cluster = clusterWithLeader();
    const readId = cluster.read('n1');
    expect(cluster.grantedAt('n1', readId)).toBe(null);
    expect(cluster.inFlight('Heartbeat').map(({ round }) => round)).toEqual([5, 5]);
    cluster.settle(({ from, to }) => from.id !== 'n3' && to.id !== 'n3');
    expect(cluster.grantedAt('n1', readId)).toBe(2);
  });

  test('a deposed leader steps down instead of granting a read at a stale index', () => {
    const cluster = clusterWithLeader();
    cluster.pause('n1');
    cluster.now += 1000;
    cluster.elect('n2');
    cluster.propose('n2', 'x');
    cluster.settle();
    cluster.resume('n1');
    const readId = cluster.read('n1');
    cluster.settle();
    expect(cluster.core('n1').state.role).toBe('follower');
    expect(cluster.grantedAt('n1', readId)).toBe(4);
  });

  test('reads write nothing to any disk', () => {
    const cluster = clusterWithLeader();
    const before = cluster.replicas.map(({ disk }) => structuredClone(disk));
    for (const id of ['n1', 'n2', 'n3']) cluster.read(id, { count: 10 });
    cluster.settle();
    expect(cluster.replicas.map(({ reads }) => reads.length)).toEqual([10, 10, 10]);
    expect(cluster.replicas.map(({ disk }) => disk)).toEqual(before);
  });
});
