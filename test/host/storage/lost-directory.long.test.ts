import { expect, it } from 'vitest';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';

const members = [...'abc'].map((id) => ({ id, address: id }));

/** Starts the groups `g` and `h` on three hosts. The snapshot of each is its last command, repeated `times` times. */
async function hosts(times = 1) {
  const cluster = stoppedHosts(times);
  for (const id of 'abc') await cluster.start(id);
  await cluster.ready();
  await cluster.world.settle(cluster.nodes.ag.propose('precious'));
  return cluster;
}

function stoppedHosts(times = 1) {
  const world = new SimulatedHosts();
  const nodes = {};
  const stopped = [];
  const stateMachine = (last = '') => ({
    apply(command) {
      last = command;
    },
    query: () => last,
    snapshot: () => [Buffer.alloc(last.length * times, last)],
    restore() {},
  });
  const start = (id) => {
    world.machine(id).kill();
    world.machine(id).disk.checkIntervalMs = 1000;
    return world.host(id, {
      groups: () => ({ stateMachine: stateMachine() }),
      initialGroups: ['g', 'h'].map((name) => ({ name, members })),
      onGroupOpened(node) {
        nodes[id + node.group] = node;
        node.on('stopped', ({ error }) => error && stopped.push(`${id}${node.group} ${error.reason}`));
      },
    });
  };
  const ready = () =>
    world.until(() => Object.values(nodes).every((node) => node.status().notReady === null));
  const remove = (id, path = '') => world.machine(id).disk.removeFolder(`/data/${path}`);
  return { world, nodes, stopped, start, ready, remove };
}

async function bytesOf(chunks) {
  const all = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

it.each(['', 'identity', 'shard-0', 'shard-0/000000000001.blocks'])(
  'a host that loses /data/%s stops serving, and rejoins as a new server',
  async (path) => {
    const { world, nodes, stopped, start, ready, remove } = await hosts();
    const { incarnation } = nodes.ag.status();
    remove('a', path);
    await world.advance(1100);
    expect(nodes.ag.status()).toMatchObject({ directoryLost: true, role: 'follower' });
    await world.advance(5000);
    expect(stopped.sort()).toEqual(['ag quarantined', 'ah quarantined']);
    await start('a');
    await ready();
    expect(await world.settle(nodes.ag.read())).toBe('precious');
    expect(nodes.ag.status().incarnation).not.toBe(incarnation);
    expect(nodes.ag.metrics().raft_quarantined_copies).toBe(path === '' ? 0 : 1);
  },
);

it('no group stops while another group of its host may hold a last copy', async () => {
  const { world, nodes, stopped, start, remove } = await hosts();
  await world.settle(nodes.bh.close());
  remove('a');
  await world.advance(20_000);
  expect(stopped).toEqual([]);
  await start('b');
  await world.until(() => stopped.length === 2);
});

it('a member that lacks the last write does not count toward the intact majority', async () => {
  const { world, nodes, stopped, remove } = await hosts();
  world.network.cut([
    { from: 'b', to: 'c' },
    { from: 'c', to: 'b' },
  ]);
  const heal = world.network.cut([{ from: 'a', to: 'c' }]);
  await world.settle(nodes.ag.propose('only on a and b'));
  remove('a');
  await world.advance(1100);
  heal();
  await world.advance(20_000);
  expect(stopped).toEqual([]);
});

it('a failed write that precedes the check creates no empty storage', async () => {
  const { world, nodes, remove } = await hosts();
  remove('a');
  world.machine('a').device.failNext('write', 1);
  nodes.ag.propose('next').catch(() => {});
  await world.advance(50);
  expect(nodes.ag.status().directoryLost).toBe(true);
});

it.each([1, 9_000_000])(
  'without any directory, a state of %i words gives the same backup as before',
  async (times) => {
    const { world, nodes, stopped, remove } = await hosts(times);
    const before = await world.settle(bytesOf(nodes.ag.backup()));
    for (const id of 'abc') remove(id);
    await world.advance(20_000);
    expect(stopped).toEqual([]);
    expect((await world.settle(bytesOf(nodes.ag.backup()))).equals(before)).toBe(true);
    await expect(nodes.ag.snapshot()).rejects.toThrow('has lost its data directory');
    await world.settle(nodes.ag.close());
  },
);

it('a deletion that takes several seconds leaves no directory that could pass for a new one', async () => {
  const { world, nodes, start, remove } = await hosts();
  for (const path of ['shard-0', '']) {
    for (const id of 'abc') remove(id, path);
    await world.advance(4000);
  }
  for (const id of 'abc') await start(id);
  await world.advance(15_000);
  expect(nodes.ag.status().lastIndex).toBe(0);
});

it('a marked directory has the quarantine folder, without which 0.4.0 cannot open it', async () => {
  const { world, remove } = await hosts();
  remove('a');
  await world.advance(2500);
  expect(await world.settle(world.machine('a').platform().disk.list('/data'))).toContain('damaged-1');
});

it('a host that loses its directory before the first bootstrap still takes part in it', async () => {
  const { world, stopped, start, ready, remove } = stoppedHosts();
  await start('a');
  remove('a');
  await world.until(() => stopped.length === 2);
  for (const id of 'abc') await start(id);
  await ready();
});

it('a readmitted host can bootstrap a group after it has removed all others', async () => {
  const { world, stopped, start, ready, remove } = await hosts();
  remove('a');
  await world.until(() => stopped.length === 2);
  const host = await start('a');
  await ready();
  for (const group of 'gh') await world.settle(host.remove(group));
  const options = { stateMachine: { apply() {}, query() {} }, bootstrap: { members: [members[0]] } };
  const node = await world.settle(host.open('new', options));
  await world.settle(node.ready());
});

it('the calls of a replica without a directory say why they fail', async () => {
  const { world, nodes, remove } = await hosts();
  for (const id of 'abc') remove(id);
  await world.advance(1100);
  const { ag } = nodes;
  for (const call of [
    () => ag.read(),
    () => ag.waitForLeader(),
    () => ag.propose('', { whenNoLeader: 'wait' }),
  ])
    await expect(world.settle(call())).rejects.toThrow('has lost its data directory');
});

it('hosts that have all lost their directories bootstrap no cluster, however often they restart', async () => {
  const { world, nodes, start, remove } = await hosts();
  for (const id of 'abc') remove(id);
  await world.advance(2500);
  for (let restarts = 0; restarts < 2; restarts += 1) {
    for (const id of 'abc') await start(id);
    await world.advance(15_000);
    expect(Object.values(nodes).map((node) => node.status().lastIndex)).toEqual([0, 0, 0, 0, 0, 0]);
  }
});
