import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { READ_WINDOW } from '../../../src/raft/reads/state.ts';
import type { Cluster } from '../cluster.ts';
import { clusterWithLeader } from '../cluster-with-leader.ts';
import { votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const leases = { clockDriftMaxRatio: 0.1 };

const notTo =
  (...ids: string[]) =>
  ({ to }: Envelope): boolean =>
    !ids.includes(to.id);

describe('a linearizable read', () => {
  test("that requires a heartbeat round is not granted early when a later read is granted from the leader's lease", () => {
    const cluster = clusterWithLeader(leases);
    const linearizable = cluster.read('n1');
    const byLease = cluster.read('n1', { lease: true });
    expect(cluster.grantedAt('n1', byLease)).toBe(2);
    expect(cluster.grantedAt('n1', linearizable)).toBe(null);
    cluster.settle();
    expect(cluster.grantedAt('n1', linearizable)).toBe(2);
  });

  test('is granted under its own id, even if one ReadIndex request covered several reads', () => {
    const cluster = clusterWithLeader();
    const last = cluster.read('n2', { count: 3 });
    expect(cluster.inFlight('ReadIndexRequest').map(({ readId }) => readId)).toEqual([last]);
    cluster.settle();
    expect(cluster.replica('n2').reads.map(({ readId }) => readId.sequence)).toEqual(
      [2, 1, 0].map((before) => last.sequence - before),
    );
  });

  test('that is cancelled does not block later reads', () => {
    const cluster = clusterWithLeader();
    const abandoned = cluster.read('n2');
    cluster.network = [];
    cluster.core('n2').cancelRead(cluster.now, abandoned);
    const wanted = cluster.read('n2');
    expect(cluster.inFlight('ReadIndexRequest').map(({ readId }) => readId)).toEqual([wanted]);
    cluster.settle();
    expect(cluster.grantedAt('n2', wanted)).toBe(2);
    expect(cluster.grantedAt('n2', abandoned)).toBe(null);
  });

  test('that is cancelled does not affect the other pending reads', () => {
    const cluster = clusterWithLeader();
    const first = cluster.read('n2');
    const second = cluster.read('n2');
    cluster.core('n2').cancelRead(cluster.now, second);
    cluster.settle();
    expect(cluster.grantedAt('n2', first)).toBe(2);
    expect(cluster.grantedAt('n2', second)).toBe(null);
  });

  test("on a learner is granted like any other, but a learner's heartbeat response does not help confirm a read", () => {
    const cluster = clusterWithLeader();
    cluster.core('n1').proposeMembership(cluster.now, { demote: ['n3'] }, null);
    cluster.drain(cluster.replica('n1'));
    cluster.run(1000);
    const { commitIndex, configurations } = cluster.core('n1').state;
    expect(configurations.at(-1)?.configuration.learners.map(({ id }) => id)).toEqual(['n3']);
    const readId = cluster.read('n3');
    cluster.settle(notTo('n2'));
    expect(cluster.grantedAt('n3', readId)).toBe(null);
    cluster.run(200);
    expect(cluster.grantedAt('n3', readId)).toBe(commitIndex);
  });

  test('from a non-member is dropped', () => {
    const n1 = new Single().lead();
    n1.receive('n9', { kind: 'ReadIndexRequest', term: 2, readId: { boot: 1, sequence: 1 }, lease: false });
    expect(n1.state.drops).toEqual({ 'not-a-member': 1 });
    expect(n1.state.reads).toEqual([]);
  });

  test("from a peer never replaces that peer's earlier requests, and the leader holds a bounded number", () => {
    const n1 = new Single().lead();
    for (let sequence = 1; sequence <= 50; sequence += 1) {
      n1.receive('n2', { kind: 'ReadIndexRequest', term: 2, readId: { boot: 1, sequence }, lease: false });
    }
    expect(n1.state.reads.map(({ readId }) => readId.sequence)).toEqual(
      Array.from({ length: READ_WINDOW }, (_, at) => at + 1),
    );
  });

  test('shares a later round or request once the window is full', () => {
    const cluster = clusterWithLeader();
    for (let count = 0; count < 50; count += 1) for (const id of ['n1', 'n2', 'n3']) cluster.read(id);
    const sentBy = (id: string): number => cluster.network.filter(({ from }) => from.id === id).length;
    expect(['n1', 'n2', 'n3'].map(sentBy)).toEqual([2 * READ_WINDOW, READ_WINDOW, READ_WINDOW]);
    cluster.network = [];
    cluster.run(300);
    for (const id of ['n1', 'n2', 'n3']) expect(cluster.replica(id).reads).toHaveLength(50);
  });

  test("from a restarted peer replaces that peer's request from before the restart, even with a lower sequence number", () => {
    const n1 = new Single().lead();
    n1.receive('n2', { kind: 'ReadIndexRequest', term: 2, readId: { boot: 1, sequence: 90 }, lease: false });
    n1.receive(
      'n2',
      { kind: 'ReadIndexRequest', term: 2, readId: { boot: 2, sequence: 1 }, lease: false },
      2,
    );
    expect(n1.state.reads.map(({ readId }) => readId)).toEqual([{ boot: 2, sequence: 1 }]);
  });

  test('is not granted by a response to a request from before the replica restarted', () => {
    const n1 = new Single({ boot: 2 });
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null });
    n1.core.requestRead(0, false);
    n1.drain();
    n1.receive('n2', { kind: 'ReadIndexResponse', term: 1, readId: { boot: 1, sequence: 99 }, index: 1 });
    expect(n1.reads).toEqual([]);
    expect(n1.state.reads).toHaveLength(1);
  });

  test('on a sole voter is granted at once', () => {
    const n1 = new Single({ configuration: votersOf('n1') }).persistAll();
    n1.core.requestRead(0, false);
    n1.drain();
    expect(n1.reads.map(({ index }) => index)).toEqual([2]);
  });
});

describe('continuous linearizable reads', () => {
  /** Requests a read every 20 ms for 800 ms, so that heartbeat rounds follow each other without a break. */
  function readOn(cluster: Cluster, passes: (envelope: Envelope) => boolean): void {
    for (let time = 0; time < 40; time += 1) {
      cluster.read('n1');
      cluster.run(20, passes);
    }
  }

  test('do not delay the resending of a lost TimeoutNow during a leadership transfer', () => {
    const cluster = clusterWithLeader();
    cluster.transfer('n1', 'n2');
    expect(cluster.inFlight('TimeoutNow')).toHaveLength(1);
    cluster.network = [];
    readOn(cluster, () => true);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('cause one heartbeat round each, in addition to the regular heartbeats', () => {
    const cluster = clusterWithLeader();
    const before = cluster.core('n1').state.lastRound;
    readOn(cluster, () => true);
    expect(cluster.core('n1').state.lastRound - before).toBe(40 + 8);
  });
});
