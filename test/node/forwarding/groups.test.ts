import { expect, it } from 'vitest';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';
import { Total } from '../nodes.ts';

it('each group on a host forwards commands to its own leader, even after one group is reopened', async () => {
  const world = new SimulatedHosts();
  const ids = ['n1', 'n2', 'n3'];
  const hosts = [await world.host('n1'), await world.host('n2'), await world.host('n3')];
  const options = { forwardProposals: true };
  const orders = await world.bootstrap('orders', hosts, options);
  const users = await world.bootstrap('users', hosts, options);
  // Reopening `users` raises the boot number of the shared storage, while `orders` keeps running with the old
  // one.
  await world.settle(users[0]?.close() ?? Promise.reject());
  const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
  const again: Node = await world.settle(
    hosts[0]?.open<number, number, string, number>('users', {
      stateMachine: new Total(),
      bootstrap,
      ...options,
    }) ?? Promise.reject(),
  );
  const follower = orders.find((node) => node.status().role !== 'leader');
  expect(await world.settle(follower?.propose(5) ?? Promise.reject())).toBe(5);
  expect(await world.settle(again.propose(7))).toBe(7);
  await world.settle(Promise.all(hosts.map((host) => host.close())));
});
