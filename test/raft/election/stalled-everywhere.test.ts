import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import type { Cluster } from '../cluster.ts';
import { clusterWithLeader } from '../cluster-with-leader.ts';

const transfersBegun = (cluster: Cluster, id: string): number =>
  cluster.replica(id).events.filter(({ kind }) => kind === 'leadership-transfer-begun').length;

describe('a leader with a stalled disk that tries to transfer leadership to a follower that does not catch up', () => {
  test('accepts proposals between transfer attempts, for a longer period each time', () => {
    const cluster = clusterWithLeader({}, ['a', 'b', 'c']);
    cluster.replica('a').disk.persistsAtOnce = false;
    cluster.stall('a', 'storage');
    cluster.propose('a', 'acknowledged by b and c since');
    cluster.settle();
    const dropsAppends = ({ message }: Envelope): boolean => message.kind !== 'AppendEntries';
    cluster.propose('a', 'lost');
    const accepted: boolean[] = [];
    for (let turn = 0; turn < 160; turn += 1) {
      accepted.push(cluster.propose('a', `${turn}`).accepted);
      cluster.run(100, dropsAppends);
    }
    expect(cluster.core('a').state.role).toBe('leader');
    const runs = accepted.join('').match(/(true)+/g) ?? [];
    const lengths = runs.map((run) => run.length / 'true'.length);
    // The first attempt starts at once, and the next ones after 1, 2 and 4 maximum election timeouts. The
    // last wait is still in progress.
    expect(lengths.slice(-4, -1).map((length) => Math.round(length / 10))).toEqual([1, 2, 4]);
    expect(transfersBegun(cluster, 'a')).toBeLessThanOrEqual(4 + 1);
  });
});

describe('a command that stalls the state machines', () => {
  test('leaves the cluster with a leader most of the time, even if every replica is stalled', () => {
    const cluster = clusterWithLeader({}, ['a', 'b', 'c']);
    for (const id of ['a', 'b', 'c']) cluster.stall(id, 'state-machine');
    let ledFor = 0;
    for (let turn = 0; turn < 3000; turn += 1) {
      cluster.run(100);
      if (cluster.leaders.length > 0) ledFor += 1;
    }
    expect(ledFor / 3000).toBeGreaterThan(0.75);
    const moves = ['a', 'b', 'c'].map((id) => transfersBegun(cluster, id));
    // A replica's transfers are 1, 2, 4, ... 64 maximum election timeouts apart, and then always 64.
    for (const count of moves) expect(count).toBeLessThanOrEqual(10);
  });

  test('moves leadership to a replica that is not stalled, if there is one', () => {
    const cluster = clusterWithLeader({}, ['a', 'b', 'c']);
    for (const id of ['a', 'b']) cluster.stall(id, 'state-machine');
    cluster.run(10_000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['c']);
    cluster.run(60_000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['c']);
  });
});
