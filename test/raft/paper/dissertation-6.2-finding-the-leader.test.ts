import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';
import { clusterWithLeader } from '../cluster-with-leader.ts';

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** Returns a message filter that partitions these replicas from all others. */
const partitioning =
  (...side: string[]) =>
  ({ from, to }: Envelope): boolean =>
    side.includes(from.id) === side.includes(to.id);

const leaderKnownTo = (cluster: Cluster, id: string): string | null =>
  cluster.core(id).state.leader?.id ?? null;

describe('routing requests to the leader (dissertation 6.2)', () => {
  test('a follower refuses proposals and knows the leader', () => {
    const cluster = clusterWithLeader({}, ids);
    for (const id of ids.slice(1)) {
      expect(cluster.propose(id, 'x')).toEqual({ accepted: false, reason: 'not-leader' });
      expect(leaderKnownTo(cluster, id)).toBe('n1');
    }
  });

  test('a leader without a quorum steps down, so that its clients can look for another', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.run(499, partitioning('n1', 'n2'));
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    cluster.run(101, partitioning('n1', 'n2'));
    expect(cluster.core('n1').state.role).not.toBe('leader');
    expect(leaderKnownTo(cluster, 'n1')).toBe(null);
  });

  test('a leader stays in place as long as it and its reachable followers form a quorum', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.run(20_000, partitioning('n1', 'n2', 'n3'));
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });

  test('an isolated leader steps down before another is elected, whichever replica campaigns first', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster(ids, { seed }).ledBy('n1', 300);
      const leaderCounts: number[] = [];
      for (let step = 0; step < 300; step += 1) {
        cluster.run(10, partitioning('n1'));
        leaderCounts.push(cluster.leaders.length);
      }
      expect(Math.max(...leaderCounts), `seed ${seed}`).toBe(1);
      expect(leaderCounts.at(-1)).toBe(1);
    }
  });

  test('a follower stops reporting a leader with which it has lost contact', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.crash('n1');
    cluster.run(1000, partitioning('n2'));
    expect(leaderKnownTo(cluster, 'n2')).toBe(null);
  });

  test('a follower stops reporting a lost leader even if its stalled disk prevents it from campaigning', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.stall('n2', 'storage');
    cluster.crash('n1');
    cluster.run(1000, partitioning('n2'));
    expect(cluster.core('n2').state.role).toBe('follower');
    expect(leaderKnownTo(cluster, 'n2')).toBe(null);
  });

  test('a replica clears its known leader when a new term begins', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.transfer('n1', 'n2');
    cluster.settle(({ message }) => message.kind !== 'VoteResponse');
    expect(ids.map((id) => leaderKnownTo(cluster, id))).toEqual([null, null, null, null, null]);
    cluster.run(2000);
    expect(new Set(ids.map((id) => leaderKnownTo(cluster, id))).size).toBe(1);
  });
});
