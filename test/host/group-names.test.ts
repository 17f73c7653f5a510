import { expect, it } from 'vitest';
import { SimulatedHosts } from '../support/simulated-hosts.ts';

it('a host gives its groups portable file names, and keeps the plain name where it can', async () => {
  const world = new SimulatedHosts();
  const groups = ['Orders', 'orders', 'users.', 'Kontiki.Groups'];
  for (const added of [groups, ['ORDERS']]) {
    const host = await world.host('a');
    for (const group of added) {
      const [node] = await world.bootstrap(group, [host]);
      await world.settle(node?.propose(1).then(() => node.snapshot()) ?? Promise.reject());
    }
    await world.settle(host.close());
  }
  const names = await world.settle(world.machine('a').platform().disk.list('/data'));
  const logs = names.flatMap((name) => /^snapshots-(.*)/.exec(name)?.slice(1) ?? []);
  expect(logs.map((log) => log.replace(/[0-9a-f]{16}$/, '*'))).toEqual([
    'Kontiki.Groups.*',
    'ORDERS.*',
    'Orders',
    'kontiki.groups',
    'orders.*',
    'users..*',
  ]);
});

it('the group `default` keeps its plain name and identity, even if `Default` is opened first', async () => {
  const world = new SimulatedHosts();
  const host = await world.host('a');
  await world.bootstrap('Default', [host]);
  const [node] = await world.bootstrap('default', [host]);
  await world.settle(node?.propose(1).then(() => node.snapshot()) ?? Promise.reject());
  await world.settle(host.close());
  const names = await world.settle(world.machine('a').platform().disk.list('/data'));
  expect(names).toContain('snapshots-default');
});

it('the name `kontiki.admin` is reserved only on a host that serves the admin API', async () => {
  const world = new SimulatedHosts();
  const host = await world.host('a');
  await world.bootstrap('kontiki.admin', [host]);
  await world.settle(host.close());
  const serving = await world.host('a', { serveAdmin: true });
  await expect(world.bootstrap('kontiki.admin', [serving])).rejects.toThrow(/reserved for the admin API/);
  await world.settle(serving.remove('kontiki.admin'));
});
