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
