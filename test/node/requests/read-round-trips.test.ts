import { expect, it } from 'vitest';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node } from '../nodes.ts';

const ROUND_TRIP_MS = 20;

/** Returns the round trips of the slowest of 20 reads, which begin `everyMs` apart. */
async function roundTrips(cluster: VirtualCluster, node: Node, everyMs: number): Promise<number> {
  const reads: Promise<number>[] = [];
  for (; reads.length < 20; await cluster.sleep(everyMs)) {
    const beganAt = cluster.clock.now();
    reads.push(node.read('').then(() => cluster.clock.now() - beganAt));
  }
  return Number((Math.max(...(await Promise.all(reads))) / ROUND_TRIP_MS).toFixed(1));
}

it.each([
  { voters: 3, writes: false, leader: 1, follower: 1, learner: 2 },
  { voters: 3, writes: true, leader: 1, follower: 1, learner: 2 },
  { voters: 5, writes: false, leader: 1, follower: 2, learner: 2 },
  { voters: 5, writes: true, leader: 1, follower: 2, learner: 2 },
])(
  'with $voters voters (writes: $writes), a read takes $leader round trip on the leader, $follower on a follower and $learner on a learner',
  (row) =>
    VirtualCluster.play(async (cluster) => {
      const { leader, followers } = await cluster.bootstrap([...'abcdef'].slice(0, row.voters + 1));
      const [follower, learner] = followers;
      await leader.changeMembership({ demote: [learner.id] });
      await cluster.settle();
      // The network itself takes 1 ms.
      cluster.fate = () => cluster.sleep(ROUND_TRIP_MS / 2 - 1);
      let isWriting = row.writes;
      const writer = (async () => {
        while (isWriting) await leader.propose(1);
      })();
      const measure = (everyMs: number): Promise<number[]> =>
        Promise.all([leader, follower, learner].map((node) => roundTrips(cluster, node, everyMs)));
      const expected = [row.leader, row.follower, row.learner];
      expect(await measure(47)).toEqual(expected);
      // The first reads that overlap make the members ask whether their leader holds several requests.
      await measure(7);
      expect(await measure(7)).toEqual(expected);
      isWriting = false;
      await writer;
      await cluster.close();
    }),
);
