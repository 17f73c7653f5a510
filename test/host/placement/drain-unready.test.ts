import { expect, it } from 'vitest';
import { connectAdmin } from '../../../src/client/index.ts';
import { PlacementCluster } from './placement-cluster.ts';

it('a finished drain succeeds although its time ends while it waits for a member that is not ready', async () => {
  const cluster = new PlacementCluster(1, [...'abc'], 1);
  await cluster.bootstrapped();
  const { world } = cluster;
  const isFollower = (id: string) => cluster.hosts.get(id)?.nodes.get('g0')?.status().role !== 'leader';
  const cutOff = [...'abc'].find(isFollower) ?? '';
  const others = [...'abc'].filter((id) => id !== cutOff);
  world.network.cut(
    others.flatMap((id) => [
      { from: id, to: cutOff },
      { from: cutOff, to: id },
    ]),
  );
  await world.advance(6000);
  const admin = connectAdmin(cluster.connection('operator'));
  const { groups } = await world.settle(admin.hosts.drain(cutOff, { timeoutMs: 2000 }));
  expect(groups[0]?.problem).toContain(cutOff);
  await world.settle(admin.close());
});
