import { describe, expect, it } from 'vitest';
import { InvalidOptions, type RaftHost, type RaftHostOptions } from '../../src/index.ts';
import { Total } from '../node/nodes.ts';
import { type Node, SimulatedHosts } from '../support/simulated-hosts.ts';

const groups = () => ({ stateMachine: new Total() });
const alone = [{ id: 'a', address: 'a' }];
const initial = (...names: string[]) => names.map((name) => ({ name, members: alone }));
const namesOf = (host: RaftHost): string[] => [...host.nodes.keys()].sort();

async function restart(world: SimulatedHosts, options: Partial<RaftHostOptions>): Promise<RaftHost> {
  world.machine('a').kill({ power: true });
  return world.host('a', options);
}

async function nodeOf(world: SimulatedHosts, host: RaftHost, group: string): Promise<Node> {
  const node = host.nodes.get(group) as unknown as Node;
  await world.settle(node.waitForLeader());
  return node;
}

describe('a host with a groups factory', () => {
  it('creates the initial groups that list it, and reopens all stored groups after a restart', async () => {
    const world = new SimulatedHosts();
    const elsewhere = { name: 'elsewhere', members: [{ id: 'b', address: 'b' }] };
    const host = await world.host('a', { groups, initialGroups: [...initial('orders'), elsewhere] });
    await world.settle((await nodeOf(world, host, 'orders')).propose(5));
    await world.bootstrap('by-hand', [host]);
    const opened: string[] = [];
    const again = await restart(world, { groups, onGroupOpened: (node) => opened.push(node.group) });
    expect(namesOf(again)).toEqual(['by-hand', 'orders']);
    expect(opened.sort()).toEqual(['by-hand', 'orders']);
    expect(await world.settle((await nodeOf(world, again, 'orders')).read('total'))).toBe(5);
  });

  it('finishes a bootstrap that a crash interrupted', async () => {
    const members = ['a', 'b'].map((id) => ({ id, address: id }));
    const options = { groups, initialGroups: [{ name: 'orders', members }] };
    const world = new SimulatedHosts();
    await world.host('b', options);
    const node = (await world.host('a', options)).nodes.get('orders');
    await world.simulation.run({ atUs: 60e6, when: () => node?.status().clusterId !== null });
    expect(node?.status().durableIndex).toBe(0);
    await nodeOf(world, await restart(world, options), 'orders');
  });

  it.each([
    ['is named after it', []],
    ['has a generated name', ['earlier']],
  ])('never creates a removed initial group again, if its log %s', async (_, removedBefore) => {
    const world = new SimulatedHosts();
    const first = await world.host('a');
    for (const name of removedBefore) {
      await world.bootstrap(name, [first]);
      await world.settle(first.remove(name));
    }
    const options = { groups, initialGroups: initial('orders') };
    const host = await restart(world, options);
    await nodeOf(world, host, 'orders');
    await world.settle(host.remove('orders'));
    await world.settle(host.close());
    expect(namesOf(await restart(world, options))).toEqual([]);
    expect(namesOf(await restart(world, options))).toEqual([]);
  });

  it('opens the other groups if the factory declines one, or throws', async () => {
    const world = new SimulatedHosts();
    const host = await world.host('a', { groups, initialGroups: initial('declined', 'fails', 'works') });
    for (const name of namesOf(host)) await nodeOf(world, host, name);
    const again = await restart(world, {
      groups: async (name) => {
        if (name === 'fails') throw new Error('the database is locked');
        return name === 'declined' ? null : groups();
      },
    });
    expect(namesOf(again)).toEqual(['works']);
    expect(namesOf(await restart(world, { groups }))).toEqual(['declined', 'fails', 'works']);
  });

  it('fails to open, and releases its storage, if the factory returns invalid options', async () => {
    const world = new SimulatedHosts();
    const opening = world.host('a', {
      groups: (name) => ({ ...groups(), requestTimeoutMs: name === 'bad' ? -1 : 1000 }),
      initialGroups: initial('good', 'bad'),
    });
    await expect(opening).rejects.toThrow(/group bad: requestTimeoutMs/);
    await world.host('a');
  });

  it('does not open a group again until onGroupRemoved has finished', async () => {
    const world = new SimulatedHosts();
    let finish: (() => void) | undefined;
    const onGroupRemoved = () => new Promise<void>((resolve) => (finish = resolve));
    const host = await world.host('a', { groups, initialGroups: initial('orders'), onGroupRemoved });
    const removal = host.remove('orders');
    await world.until(() => finish !== undefined);
    await expect(host.open('orders', groups())).rejects.toThrow(/being opened or removed/);
    finish?.();
    await world.settle(removal);
    await world.bootstrap('orders', [host]);
  });

  it.each<[object, RegExp]>([
    [{ groups: {} }, /groups: expected a function/],
    [{ initialGroups: initial('x') }, /needs the `groups` option/],
    [{ groups, initialGroups: ['x'] }, /initialGroups\[0\]: expected \{ name, members \}/],
    [{ groups, initialGroups: initial('x', 'x') }, /initialGroups\[1\].name: .* listed twice/],
    [{ groups, initialGroups: initial('a b') }, /not a valid name/],
  ])('refuses the options %j', async (options, message) => {
    const opening = new SimulatedHosts().host('a', options);
    await expect(opening).rejects.toThrow(InvalidOptions);
    await expect(opening).rejects.toThrow(message);
  });
});
