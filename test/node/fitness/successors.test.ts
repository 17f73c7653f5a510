import { expect, it } from 'vitest';
import { equals, SlowCluster } from './slow-cluster.ts';

it('a slow leader hands over to the follower that caught up first', () =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    Object.assign(cluster.applyMs, { n1: 40, n2: 6, n3: 2 });
    await cluster.keepCalling(cluster.node('n3'), { callers: 200, seconds: 6 });
    expect(cluster.transfers).toMatchObject([{ from: 'n1', to: 'n3' }]);
  }));

it('a slow leader does not fill the log of its successor with commands that are too late', () =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    Object.assign(cluster.applyMs, { n1: 160, n2: 40, n3: 40 });
    const { outcomes } = await cluster.offer(cluster.node('n1'), {
      perSecond: 50,
      seconds: 4,
      timeoutMs: 8000,
    });
    await cluster.until(() => cluster.transfers.length > 0);
    await cluster.sleep(200);
    await expect(cluster.leader.propose(1, { priority: 'high', timeoutMs: 2000 })).resolves.toBeGreaterThan(
      0,
    );
    await outcomes;
  }));

it.each([
  { checkTimeoutMs: 1000, handOvers: 1 },
  { checkTimeoutMs: 5000, handOvers: 0 },
])(
  'a slow leader hands over a lasting load that may not be forwarded only if calls fail: %o',
  ({ checkTimeoutMs, handOvers }) =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 100;
      const load = { seconds: 8, forward: false };
      await Promise.all([
        cluster.keepCalling(cluster.node('n1'), { ...load, callers: 30, timeoutMs: 5000 }),
        cluster.keepCalling(cluster.node('n1'), { ...load, callers: 1, timeoutMs: checkTimeoutMs }),
      ]);
      expect(cluster.transfers).toHaveLength(handOvers);
    }),
);
