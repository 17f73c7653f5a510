import { describe, expect, it } from 'vitest';
import { linksBetween } from '../../support/cluster.ts';
import { IdentityWorld, seeds } from './identity-world.ts';

const others = ['n2', 'n3'];

describe('a replica that bootstrapped the cluster alone, was later wiped, and is killed while rejoining just after it has stored the cluster id', () => {
  it.each(seeds)(
    'does not bootstrap a new cluster when restarted behind a partition, and rejoins once that heals (seed %i)',
    async (seed) => {
      const world = await new IdentityWorld(seed, 1).begin();
      const { cluster } = world;
      const change = { add: others, addLearners: [], promote: [], demote: [], remove: [], replace: [] };
      let isDone = false;
      cluster.changeMembership(change, () => {
        isDone = true;
      });
      await world.until('the other members are added', () => isDone);

      cluster.wipe('n1');
      cluster.restart('n1');
      await world.until('n1 is running', () => cluster.machine('n1').node !== null);
      // Slow the disk, so that the test can kill n1 after it learns the cluster id and before its next write.
      const heal = cluster.machine('n1').slowDisk({ fromMs: 150, toMs: 150 });
      await world.until('n1 has learned the cluster id', () => world.status('n1').clusterId !== null);
      expect(world.status('n1').lastIndex).toBe(0);
      cluster.crash('n1', { power: false });
      heal();

      const healPartition = cluster.cut(linksBetween(['n1'], others));
      cluster.restart('n1');
      await world.for(5_000);
      expect(world.status('n1')).toMatchObject({ role: 'follower', term: 0, lastIndex: 0 });
      expect([...world.clusterIds]).toEqual([world.status('n1').clusterId]);
      healPartition();
      await world.until(
        'n1 is a member again',
        () => world.listedIncarnation('n1') === world.status('n1').incarnation,
      );
      await world.end();
    },
  );
});
