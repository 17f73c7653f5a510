import { expect, it, onTestFinished, vi } from 'vitest';
import { GroupRegistry } from '../../../src/host/group-registry.ts';
import { goldenFile } from '../../golden-file.ts';
import { Total } from '../../node/nodes.ts';
import { PlacementCluster } from './placement-cluster.ts';

/** Creates the group `tenant` by hand on the host d, and moves it to another host. */
async function afterMove(removedBefore: readonly string[]) {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c', 'd'], 1);
  const { world, hosts } = cluster;
  await cluster.bootstrapped();
  for (const name of removedBefore) {
    await world.bootstrap(name, [hosts.get('d')]);
    await world.settle(hosts.get('d').remove(name));
  }
  await world.bootstrap('tenant', [hosts.get('d')]);
  const admin = cluster.operator('operator');
  await world.settle(admin.hosts.drain('d', { replicas: true }));
  const bootstrap = { members: [{ id: 'd', address: 'd' }] };
  const create = () => world.settle(hosts.get('d').open('tenant', { stateMachine: new Total(), bootstrap }));
  return { cluster, admin, create };
}

it.each([
  ['is named after it', []],
  ['has a generated name', ['earlier']],
])(
  'a host refuses to bootstrap a group that has moved away until `remove`, if its log %s',
  async (_, removedBefore) => {
    const { cluster, create } = await afterMove(removedBefore);
    const { world, hosts } = cluster;
    await expect(create()).rejects.toThrow(/tenant was moved from d .* host.remove\('tenant'\)/);
    cluster.kill('d', { power: true });
    cluster.start('d');
    await world.until(() => hosts.has('d'));
    await expect(create()).rejects.toThrow('second, empty cluster');

    await world.settle(hosts.get('d').remove('tenant'));
    await world.settle((await create()).ready());
  },
);

it('a group that has moved back opens with its bootstrap list', async () => {
  const { cluster, admin, create } = await afterMove([]);
  const { world, hosts } = cluster;
  await world.settle(admin.hosts.release('d'));
  const holder = ['a', 'b', 'c'].find((id) => hosts.get(id).nodes.has('tenant'));
  await world.settle(admin.hosts.replace(holder, 'd'));
  const node = hosts.get('d').nodes.get('tenant');
  const { clusterId } = node.status();
  await world.settle(node.close());
  expect((await create()).status().clusterId).toBe(clusterId);
});

it('the mark of a moved group is written as in the golden file', async () => {
  const append = vi.spyOn(GroupRegistry.prototype, 'append');
  onTestFinished(() => append.mockRestore());
  await afterMove([]);
  const last = append.mock.calls.flat(2).findLast(({ group }) => group === 'tenant');
  const written = JSON.stringify({ ...last, clusterId: null });
  expect(written).toBe(String(await goldenFile('hosts/moved-mark.txt', () => written)));
});
