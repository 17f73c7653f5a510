import { describe, expect, test } from 'vitest';
import { Cluster } from '../cluster.ts';
import { between, clusterWithLeader } from '../cluster-with-leader.ts';

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];

describe('read-only queries without the log (dissertation 6.4)', () => {
  test('1. the leader waits until an entry from its term is committed', () => {
    const cluster = new Cluster(ids);
    cluster.elect('n1', ({ message }) => message.kind.includes('Vote'));
    const readId = cluster.read('n1');
    cluster.run(500, ({ message }) => !message.kind.startsWith('Append'));
    expect(cluster.grantedAt('n1', readId)).toBe(null);
    cluster.run(200);
    expect(cluster.grantedAt('n1', readId)).toBe(2);
  });

  test('2. the read index covers every write acknowledged before the read', () => {
    const cluster = clusterWithLeader({}, ids);
    for (let index = 3; index < 12; index += 1) {
      cluster.propose('n1', 'x');
      cluster.settle();
      const readId = cluster.read('n1');
      cluster.settle();
      expect(cluster.grantedAt('n1', readId)).toBe(index);
    }
  });

  test.each([
    ['two responses make a majority of five', ['n1', 'n2', 'n3'], 2],
    ['one response is not enough', ['n1', 'n2'], null],
  ])('3. a majority must acknowledge a heartbeat round: %s', (_which, side, granted) => {
    const cluster = clusterWithLeader({}, ids);
    const readId = cluster.read('n1');
    cluster.settle(between(...side));
    expect(cluster.grantedAt('n1', readId)).toBe(granted);
  });

  test('half of an even-sized cluster cannot confirm a read', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3', 'n4']).ledBy('n1', 300);
    const readId = cluster.read('n1');
    cluster.settle(between('n1', 'n2'));
    expect(cluster.grantedAt('n1', readId)).toBe(null);
  });

  test("a learner's heartbeat response does not help confirm a read", () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    const { configurations } = cluster.core('n1').state;
    expect(configurations.at(-1)?.configuration.voters).toHaveLength(3);
    cluster.elect('n1');
    cluster.run(300);
    const member = { id: 'n2', incarnation: 'n2-incarnation', address: 'n2:1', role: 'learner' } as const;
    cluster.core('n1').proposeMembership(cluster.now, { demote: [member.id] }, null);
    cluster.drain(cluster.replica('n1'));
    cluster.run(1000);
    const readId = cluster.read('n1');
    cluster.settle(between('n1', 'n2'));
    expect(cluster.grantedAt('n1', readId)).toBe(null);
    cluster.run(200);
    expect(cluster.grantedAt('n1', readId)).not.toBe(null);
  });

  test('4. a granted read carries the index that the replica must apply before it reads', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.replica('n2').appliesAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.settle();
    const readId = cluster.read('n2');
    cluster.settle();
    expect(cluster.grantedAt('n2', readId)).toBe(3);
    expect(cluster.replica('n2').applied).toHaveLength(2);
  });

  test('one heartbeat round confirms any number of reads', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.read('n1', { count: 1000 });
    expect(cluster.inFlight('Heartbeat')).toHaveLength(4);
    cluster.settle();
    expect(cluster.replica('n1').reads).toHaveLength(1000);
  });

  test('a follower sends one ReadIndex request for all of its pending reads', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.read('n2', { count: 1000 });
    expect(cluster.inFlight('ReadIndexRequest')).toHaveLength(1);
    cluster.settle();
    expect(cluster.replica('n2').reads).toHaveLength(1000);
  });

  test('simultaneous ReadIndex requests from several followers share one heartbeat round', () => {
    const cluster = clusterWithLeader({}, ids);
    for (const id of ids.slice(1)) cluster.read(id);
    const { lastRound } = cluster.core('n1').state;
    for (const request of cluster.network.splice(0)) cluster.core('n1').receive(cluster.now, request);
    cluster.drain(cluster.replica('n1'));
    expect(cluster.core('n1').state.lastRound - lastRound).toBe(1);
  });

  test('a follower never grants a read without a response from the leader', () => {
    const cluster = clusterWithLeader({}, ids);
    const readId = cluster.read('n2');
    cluster.run(450, ({ message }) => message.kind !== 'ReadIndexRequest');
    expect(cluster.grantedAt('n2', readId)).toBe(null);
  });

  test('a follower that becomes leader grants its pending reads with a heartbeat round of its own term', () => {
    const cluster = clusterWithLeader({}, ids);
    const readId = cluster.read('n2');
    cluster.crash('n1');
    cluster.network = [];
    cluster.now += 1000;
    cluster.elect('n2');
    cluster.run(300);
    expect(cluster.grantedAt('n2', readId)).toBe(3);
  });

  test('a leader that steps down drops the reads of other replicas, and sends its own to the next leader', () => {
    const cluster = clusterWithLeader({}, ids);
    const own = cluster.read('n1');
    cluster.read('n2');
    cluster.settle(({ message }) => message.kind === 'ReadIndexRequest');
    expect(cluster.core('n1').state.reads).toHaveLength(2);
    cluster.network = [];
    cluster.stepDown('n1');
    expect(cluster.core('n1').state.reads.map(({ readId }) => readId)).toEqual([own]);
    cluster.run(3000);
    expect(cluster.grantedAt('n1', own)).toBe(3);
    expect(cluster.replica('n2').reads).toHaveLength(1);
  });
});
