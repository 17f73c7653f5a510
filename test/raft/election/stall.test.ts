import { describe, expect, test } from 'vitest';
import type { Message } from '../../../src/raft/message.ts';
import type { Cluster } from '../cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';

const noTargetEventCount = (cluster: Cluster, id: string): number =>
  cluster.replica(id).events.filter(({ kind }) => kind === 'no-transfer-target').length;

const isResponse = ({ kind }: Message): boolean =>
  kind === 'AppendEntriesResponse' || kind === 'HeartbeatResponse';

/**
 * Stalls the disk of leader `id` for `forMs` while the followers persist an entry, and then lets the disk
 * resume.
 */
function stallWhileOthersWrite(cluster: Cluster, id: string, forMs: number): void {
  const replica = cluster.replica(id);
  replica.disk.persistsAtOnce = false;
  cluster.propose(id, 'x');
  cluster.stall(id, 'storage');
  cluster.run(forMs);
  replica.disk.persistsAtOnce = true;
  while (replica.disk.pending.length > 0) cluster.persistOne(replica);
  cluster.unstall(id, 'storage');
}

describe('a leader whose disk or state machine stalls', () => {
  test('reports once per stall (no-transfer-target) that no follower can take over leadership', () => {
    const cluster = clusterWithLeader();
    cluster.stall('n1', 'storage');
    cluster.run(20_000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    expect(noTargetEventCount(cluster, 'n1')).toBe(1);
    cluster.unstall('n1', 'storage');
    cluster.stall('n1', 'storage');
    cluster.run(100);
    expect(noTargetEventCount(cluster, 'n1')).toBe(2);
  });

  test('stays leader when the other live voters are too few to elect a new one', () => {
    const cluster = clusterWithLeader();
    cluster.crash('n3');
    cluster.run(2000);
    cluster.replica('n1').disk.persistsAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.run(200);
    cluster.stall('n1', 'storage');
    cluster.run(60_000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    expect(noTargetEventCount(cluster, 'n1')).toBe(1);
    const read = cluster.read('n2');
    cluster.run(1000);
    expect(cluster.grantedAt('n2', read)).not.toBeNull();
    cluster.start('n3');
    cluster.run(10_000);
    expect(cluster.leaders.map(({ id }) => id)).not.toContain('n1');
    expect(cluster.leaders).toHaveLength(1);
  });

  test('steps down when the followers need entries that are only on its stalled disk', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3']) cluster.crash(id);
    for (const text of ['x', 'y']) cluster.propose('n1', text);
    cluster.settle(() => false);
    cluster.crash('n1');
    // With n3 down, only the replica with the longest log (n1) can win.
    for (const id of ['n1', 'n2']) cluster.start(id);
    while (cluster.leaders.length === 0) cluster.run(10, ({ message }) => !isResponse(message));
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);

    cluster.replica('n1').disk.persistsAtOnce = false;
    cluster.stall('n1', 'storage');
    cluster.start('n3');
    cluster.run(5000);
    expect(cluster.leaders.map(({ id }) => id)).not.toContain('n1');
    expect(cluster.leaders).toHaveLength(1);
  });

  test('transfers leadership after a clock jump to a follower that persisted its pending entry before the jump', () => {
    const cluster = clusterWithLeader();
    cluster.replica('n1').disk.persistsAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.settle();
    cluster.core('n1').clocksDiverged(cluster.now, 300);
    cluster.stall('n1', 'storage');
    cluster.run(2000);
    expect(cluster.core('n1').state.role).toBe('follower');
    expect(cluster.leaders).toHaveLength(1);
  });

  test('transfers leadership even when it cannot append because its write backlog is full, and a snapshot covers its whole log', () => {
    const cluster = clusterWithLeader({
      messageBytesMax: 100,
      inflightBytesMax: 200,
      diskBacklogBytesMax: 300,
    });
    cluster.replica('n1').disk.persistsAtOnce = false;
    do cluster.settle();
    while (cluster.propose('n1', 'x'.repeat(40)).accepted);
    const { lastIndex } = cluster.core('n1').state.log;
    cluster.compact('n1', lastIndex, 0);
    expect(cluster.core('n1').state.durable.index).toBe(lastIndex);
    cluster.stall('n1', 'storage');
    cluster.run(1000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('transfers leadership, if its disk is also nearly full, once a follower has free space', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3', 'n1']) {
      cluster.diskSpace(id, 0);
      cluster.run(200);
    }
    cluster.replica('n1').disk.persistsAtOnce = false;
    cluster.stall('n1', 'storage');
    cluster.run(2000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, null);
    cluster.run(2000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('does not transfer leadership, after a clock jump, to a follower that was already unreachable', () => {
    const cluster = clusterWithLeader({}, ['n1', 'n2', 'n3', 'n4', 'n5']);
    cluster.replica('n1').disk.persistsAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.settle();
    cluster.run(1500, without('n2'));
    cluster.core('n1').clocksDiverged(cluster.now, 300);
    cluster.stall('n1', 'storage');
    cluster.run(2000, without('n2'));
    const transfers = cluster.replica('n1').events.filter(({ kind }) => kind === 'leadership-transfer-begun');
    expect(transfers).toMatchObject([{ to: 'n3' }]);
  });

  test('transfers leadership to a reachable follower when its state machine stalls', () => {
    const cluster = clusterWithLeader();
    cluster.stall('n1', 'state-machine');
    cluster.run(100);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('doubles its wait before each further leadership transfer, and resets the wait after a long time without stalls', () => {
    const cluster = clusterWithLeader();
    const patience: number[] = [];
    for (let time = 0; time < 4; time += 1) {
      if (cluster.core('n1').state.role !== 'leader') {
        cluster.transfer(cluster.leaders[0]?.id ?? '', 'n1');
        cluster.run(200);
      }
      stallWhileOthersWrite(cluster, 'n1', 10_000);
      patience.push(cluster.core('n1').state.stall.patienceMs);
    }
    expect(patience).toEqual([1000, 2000, 4000, 8000]);
    cluster.run(16 * 8000);
    cluster.transfer(cluster.leaders[0]?.id ?? '', 'n1');
    cluster.run(200);
    stallWhileOthersWrite(cluster, 'n1', 100);
    expect(cluster.core('n1').state.role).toBe('follower');
    expect(cluster.core('n1').state.stall.patienceMs).toBe(1000);
  });

  test('stays leader if the stall ends while it is still waiting to transfer leadership', () => {
    const cluster = clusterWithLeader();
    stallWhileOthersWrite(cluster, 'n1', 100);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
    cluster.transfer('n2', 'n1');
    cluster.run(200);
    stallWhileOthersWrite(cluster, 'n1', 900);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });
});
