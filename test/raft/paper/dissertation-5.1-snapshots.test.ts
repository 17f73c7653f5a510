import { describe, expect, test } from 'vitest';
import { among, ChangingCluster, namesIn } from '../changing-cluster.ts';
import { memberOf } from '../sample-log.ts';

function clusterWithCommands(count: number, newcomers = '', options = {}): ChangingCluster {
  const cluster = new ChangingCluster('abc', newcomers, options).ledBy('a', 200);
  for (let number = 0; number < count; number += 1) cluster.propose('a', `command ${number}`);
  cluster.run(200);
  return cluster;
}

/** Restarts c and returns the kinds of messages that carried the data that it had missed. */
function catchUpMessageKinds(cluster: ChangingCluster): string[] {
  const kinds = new Set<string>();
  cluster.onSend = (_replica, { to, message }) => {
    const carries =
      message.kind === 'InstallSnapshot' || (message.kind === 'AppendEntries' && message.entries.length > 0);
    if (to.id === 'c' && carries) kinds.add(message.kind);
  };
  cluster.start('c');
  cluster.run(1000);
  return [...kinds].sort();
}

/**
 * Returns a cluster in which c is down and lacks the last three of ten commands, and leader a has compacted
 * its log except for the last `keep` entries.
 */
function withLaggingFollower(keep: number): ChangingCluster {
  const cluster = clusterWithCommands(7);
  cluster.crash('c');
  for (let number = 0; number < 3; number += 1) cluster.propose('a', `missed ${number}`);
  cluster.run(200);
  cluster.compact('a', 12, keep);
  return cluster;
}

describe('snapshotting memory-based state machines (dissertation 5.1)', () => {
  test('compaction discards the entries, but keeps the last included index, term and configuration', () => {
    const cluster = clusterWithCommands(5, 'd');
    cluster.change('a', { add: [memberOf('d')] });
    cluster.run(2000);
    const { configuration } = cluster.compact('a');
    expect(namesIn(configuration)).toBe('abcd||');
    const { log } = cluster.core('a').state;
    expect(log).toMatchObject({ floorIndex: 10, floorTerm: 2, lastIndex: 10, runs: [], cache: [] });
    expect(cluster.core('a').state.configurations).toEqual([{ index: 10, configuration }]);
  });

  test("truncating the only configuration entry after a snapshot restores the snapshot's configuration", () => {
    const cluster = clusterWithCommands(2, 'd');
    cluster.compact('a');
    cluster.change('a', { add: [{ ...memberOf('d'), role: 'learner' }] });
    expect(cluster.membersAt('a')).toBe('abc||d');
    cluster.run(3000, among('bc'));
    cluster.run(2000, among('abc'));
    expect(cluster.membersAt('a')).toBe('abc||');
    expect(cluster.eventsOf('a', 'configuration-changed').at(-1)).toMatchObject({
      index: 4,
      rolledBack: true,
    });
  });

  test('a snapshot replaces the previous one', () => {
    const cluster = clusterWithCommands(5);
    cluster.compact('a', 4);
    cluster.compact('a', 6);
    expect(cluster.replica('a').disk.snapshots.map(({ meta }) => meta.index)).toEqual([6]);
    expect(cluster.core('a').state.snapshot?.index).toBe(6);
  });

  test('a snapshot can lag behind the applied index, and the later entries stay in the log (5.1.1)', () => {
    const cluster = clusterWithCommands(8);
    cluster.compact('a', 4);
    expect(cluster.core('a').state.log).toMatchObject({ floorIndex: 4, lastIndex: 10 });
    expect(cluster.core('a').state.appliedIndex).toBe(10);
    cluster.crash('a');
    cluster.start('a');
    cluster.run(3000);
    expect(cluster.replica('a').applied).toEqual(cluster.replica('b').applied);
  });

  test('retaining a few entries lets a slow follower catch up without a snapshot', () => {
    expect(catchUpMessageKinds(withLaggingFollower(3))).toEqual(['AppendEntries']);
    expect(catchUpMessageKinds(withLaggingFollower(2))).toContain('InstallSnapshot');
  });

  test('a new member receives the snapshot and the entries after it', () => {
    const cluster = clusterWithCommands(20, 'd');
    cluster.compact('a', 15);
    cluster.change('a', { add: [memberOf('d')] });
    cluster.run(2000);
    expect(cluster.outcome('a')).toBe('completed');
    expect(cluster.core('d').state.log.floorIndex).toBe(15);
    expect(cluster.replica('d').applied).toEqual(cluster.replica('a').applied);
  });

  test('followers compact independently of the leader, which may have no snapshot', () => {
    const cluster = clusterWithCommands(6);
    cluster.compact('b');
    cluster.compact('c', 5);
    cluster.propose('a', 'x');
    cluster.run(200);
    for (const id of 'abc') expect(cluster.committedBy(id)).toBe(9);
  });

  test('a follower does not campaign during a long snapshot transfer in chunks', () => {
    const cluster = clusterWithCommands(200, '', { snapshotChunkBytes: 64, snapshotBytesPerSecondMax: 4000 });
    cluster.crash('c');
    cluster.propose('a', 'missed');
    cluster.run(200);
    const { size } = cluster.compact('a');
    cluster.start('c');
    cluster.run(1500);
    expect(cluster.core('c').state.receiving?.writtenOffset).toBeLessThan(size);
    // The transfer lasts several election timeouts.
    cluster.run((size * 1000) / 4000);
    expect(cluster.replica('c').applied).toEqual(cluster.replica('a').applied);
    expect(cluster.core('a').state).toMatchObject({ role: 'leader', hardState: { term: 2 } });
  });

  test('a snapshot transfer is not restarted when the leader takes newer snapshots', () => {
    const cluster = clusterWithCommands(50, '', { snapshotChunkBytes: 64, snapshotBytesPerSecondMax: 4000 });
    cluster.crash('c');
    cluster.propose('a', 'missed');
    cluster.run(200);
    const { index } = cluster.compact('a');
    cluster.start('c');
    cluster.run(300);
    for (let number = 0; number < 5; number += 1) {
      cluster.propose('a', `meanwhile ${number}`);
      cluster.run(100);
      cluster.compact('a');
    }
    expect(cluster.core('a').state.log.floorIndex).toBe(index);
    cluster.run(10_000);
    const phases = cluster.eventsOf('a', 'snapshot-transfer').map(({ phase }) => phase);
    expect(phases).toEqual(['begun', 'completed']);
    expect(cluster.replica('c').applied).toEqual(cluster.replica('a').applied);
  });
});
