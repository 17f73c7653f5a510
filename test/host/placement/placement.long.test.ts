import { describe, expect, it } from 'vitest';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { AdminServers, resultOf } from '../../../src/client/admin/admin-servers.ts';
import { CallScope } from '../../../src/client/admin/call-scope.ts';
import { connectAdmin, type Placement, PlacementIncomplete } from '../../../src/client/index.ts';
import { clientSettings } from '../../../src/client/options.ts';
import { PlacementCluster } from './placement-cluster.ts';

async function started(ids: string, groups: number) {
  const cluster = new PlacementCluster(1, [...ids], groups, { replacement: 'approved' });
  await cluster.bootstrapped();
  const { world } = cluster;
  const admin = cluster.operator('operator');
  const statusOf = (id: string) => cluster.hosts.get(id)?.nodes.get('g0')?.status();
  return { cluster, world, admin, hosts: admin.hosts, statusOf };
}

const countsOf = ({ hosts }: Placement): string[] =>
  hosts.map(({ id, replicas, leaders, leftovers }) => `${id} ${replicas}/${leaders}/${leftovers}`);

describe('rebalance', () => {
  it('spreads the groups of three hosts over four, within its concurrency, and no write fails', async () => {
    const { cluster, world, hosts } = await started('abcd', 8);
    let isDone = false;
    const rebalance = hosts.rebalance({ concurrency: 2 }).finally(() => (isDone = true));
    let movingMax = 0;
    for (let turn = 0; !isDone; turn += 1) {
      cluster.write(`g${turn % 8}`);
      await world.advance(2);
      const configurations = cluster.groups.map((group) => cluster.checker.committedConfiguration(group));
      movingMax = Math.max(movingMax, configurations.filter(({ learners }) => learners.length > 0).length);
    }
    const result = await rebalance;
    await world.until(() => cluster.writes.pending === 0);
    expect(countsOf(result)).toEqual(['a 6/2/0', 'b 6/2/0', 'c 6/2/0', 'd 6/2/0']);
    expect([result.steps.move, movingMax, cluster.writes.failed]).toEqual([6, 2, 0]);
    expect(cluster.writes.acknowledged).toBeGreaterThan(16);
    expect(await cluster.violations()).toEqual([]);
    expect(Object.values((await world.settle(hosts.rebalance())).steps)).toEqual([0, 0, 0, 0, 0, 0, 0, 0]);
  });

  it('finishes a move that was interrupted after any of its calls', async () => {
    const { cluster, world, hosts } = await started('abcd', 1);
    // A move of a follower makes five calls: it places, adds, places again, replaces and deletes.
    for (let calls = 1; calls <= 5; calls += 1) {
      const [from, to] = calls % 2 === 1 ? ['c', 'd'] : ['d', 'c'];
      const abort = new AbortController();
      let left = calls;
      for (const host of cluster.hosts.values())
        host
          .removeAllListeners()
          .on('admin-call', ({ phase }) => phase === 'started' && --left === 0 && abort.abort());
      await expect(world.settle(hosts.replace(from, to, { signal: abort.signal }))).rejects.toMatchObject({
        code: 'KONTIKI_PLACEMENT_INCOMPLETE',
        reason: 'aborted',
      });
      const { groups } = await world.settle(hosts.replace(from, to));
      expect(groups).toMatchObject([{ voters: ['a', 'b', to], learners: [], leftovers: [], problem: null }]);
    }
    expect(await cluster.violations()).toEqual([]);
  });

  it('does not count the outage of a host against the progress that it makes afterwards', async () => {
    const { cluster, world, hosts } = await started('abcd', 8);
    // Each of the six moves needs one more attempt than the one before, so that every round finishes only one.
    const failuresLeft = new Map<string, number>();
    cluster.declines = (_, group) => {
      const left = failuresLeft.get(group) ?? failuresLeft.size;
      failuresLeft.set(group, left - 1);
      if (left > 0) throw new Error('the database is busy');
      return false;
    };
    cluster.kill('d');
    const rebalance = hosts.rebalance();
    await world.advance(8000);
    cluster.start('d');
    expect((await world.settle(rebalance)).steps.move).toBe(6);
  });

  it('offers a host the address that its groups use, and not the one that the operator dials', async () => {
    const { cluster, world, hosts } = await started('abcd', 2);
    await world.settle(hosts.rebalance());
    const { members, platform } = cluster.connection('operator behind a tunnel');
    const dial: typeof platform.dial = (to, ...rest) => platform.dial({ ...to, address: to.id }, ...rest);
    const tunnels = members.map(({ id }) => ({ id, address: `tunnel-to-${id}` }));
    const offered: unknown[] = [];
    cluster.hosts.get('d')?.on('admin-call', ({ operation, phase, arguments: { address } }) => {
      if (operation === 'hosts.place' && phase === 'started') offered.push(address);
    });
    await world.settle(
      connectAdmin({ members: tunnels, platform: { ...platform, dial } }).hosts.replace('a', 'd'),
    );
    expect(offered).toEqual(['d', 'd']);
  });

  it('finishes a move whose learner lost its disk and was readmitted', async () => {
    const cluster = new PlacementCluster(1, [...'abcd'], 1);
    const { world, checker } = cluster;
    await cluster.bootstrapped();
    const { hosts } = cluster.operator('operator');
    await world.settle(hosts.replace('c', 'd'));
    const abort = new AbortController();
    cluster.hosts.get('a')?.once('admin-call', () => abort.abort());
    await expect(world.settle(hosts.replace('d', 'c', { signal: abort.signal }))).rejects.toThrow(/aborted/);
    await world.advance(100);
    // As an initial member, the wiped host opens the group by itself, and asks to join it.
    cluster.kill('c', { wipe: true });
    cluster.start('c');
    await world.until(() => checker.committedConfiguration('g0').retired.length > 0);
    await world.settle(hosts.rebalance());
    expect(await cluster.violations()).toEqual([]);
  });

  it('keeps groups off a host whose factory declines them', async () => {
    const { cluster, world, hosts } = await started('abcd', 3);
    cluster.declines = (host, group) => host === 'd' && group !== 'g2';
    await world.settle(hosts.rebalance());
    expect([...(cluster.hosts.get('d')?.nodes.keys() ?? [])]).toEqual(['g2']);
  });
});

describe('replace', () => {
  it('replaces a host that is down, and deletes its old copies when it is back', async () => {
    const { cluster, world, hosts } = await started('abcd', 2);
    cluster.kill('a');
    expect((await world.settle(hosts.replace('a', 'd'))).steps.move).toBe(2);
    cluster.start('a');
    // By then the old replicas have learned of their removal, and have stopped.
    await world.until(() => cluster.hosts.has('a') && cluster.hosts.get('a')?.nodes.size === 0);
    expect(countsOf(await world.settle(hosts.list()))[0]).toBe('a 0/0/2');
    expect(countsOf(await world.settle(hosts.drain('a', { replicas: true })))[0]).toBe('a 0/0/0');
    expect(await cluster.violations([...'bcd'])).toEqual([]);
  });

  it('gives a host that lost its disk its replicas back', async () => {
    const { cluster, world, hosts } = await started('abcd', 1);
    await world.settle(hosts.replace('c', 'd'));
    cluster.kill('d', { wipe: true });
    cluster.start('d');
    expect((await world.settle(hosts.replace('d'))).steps).toMatchObject({ open: 1, readmit: 1 });
    expect(await cluster.violations()).toEqual([]);
  });

  it('does not report success while a group may be hidden on hosts that are down', async () => {
    const { cluster, world, hosts } = await started('abcd', 1);
    for (const id of 'abc') cluster.kill(id);
    await expect(world.settle(hosts.replace('c', 'd'))).rejects.toThrow(PlacementIncomplete);
  });
});

describe('drain', () => {
  it('moves the leaders of quiescent groups off a host, and balanceLeaders gives some back', async () => {
    const { world, hosts } = await started('abc', 3);
    await world.advance(3000);
    expect(countsOf(await world.settle(hosts.drain('a')))).toEqual(['a 3/0/0', 'b 3/2/0', 'c 3/1/0']);
    await world.settle(hosts.release('a'));
    expect(countsOf(await world.settle(hosts.balanceLeaders()))).toEqual(['a 3/1/0', 'b 3/1/0', 'c 3/1/0']);
    await expect(world.settle(hosts.drain('x'))).rejects.toMatchObject({ reason: 'unknown-member' });
    await expect(hosts.drain('a b', { concurrency: 0 })).rejects.toThrow(
      /host: expected.*concurrency: expected/s,
    );
  });
});

it('an operator who cancels a move that another has finished meanwhile removes no voter', async () => {
  const { cluster, world, hosts } = await started('abcd', 1);
  const processOf = (name: string) => new SimulatedProcess(world.simulation, name);
  const [mover, canceller] = [processOf('mover'), processOf('canceller')];
  const moving = cluster.operator('mover', mover).hosts.replace('c', 'd');
  cluster.hosts.get('a')?.once('admin-call', () => mover.pause());
  const cancelling = cluster.operator('canceller', canceller).hosts;
  await world.settle(cancelling.list());
  await world.advance(100);
  expect((await world.settle(hosts.list())).groups[0]?.learners).toEqual(['d']);
  const draining = cancelling.drain('b', { replicas: true });
  canceller.pause();
  await world.advance(100);
  mover.resume();
  await world.settle(moving);
  canceller.resume();
  expect((await world.settle(draining)).steps).toMatchObject({ cancel: 0, move: 1 });
  expect(await cluster.violations([...'acd'])).toEqual([]);
});

it('a host refuses a delayed deletion, and any other whose proof does not hold', async () => {
  const { cluster, world, admin, statusOf } = await started('abcd', 1);
  const outdated = statusOf('a')?.configuration;
  await world.settle(admin.hosts.replace('c', 'd'));
  const { incarnation, clusterId, configuration } = statusOf('d') ?? {};
  const servers = new AdminServers(clientSettings(cluster.connection('slow operator')));
  const remove = (proof: object, cluster = clusterId): Promise<string | null> => {
    const scope = new CallScope(servers.settings.clock, { timeoutMs: 1000 });
    const request = {
      operation: 'hosts.delete',
      group: 'g0',
      clusterId: cluster,
      arguments: { incarnation, ...proof },
    };
    return world.settle(resultOf(servers.start({ id: 'd', address: 'd' }, request, scope).read()));
  };
  expect(await remove({ committed: outdated })).toMatch(/later than/);
  expect(await remove({ committed: configuration })).toMatch(/lists the host/);
  expect(await remove({ committed: outdated, incarnation: '0'.repeat(16) })).toMatch(
    /placed on the host again/,
  );
  expect(await remove({ committed: outdated }, '0'.repeat(16))).toMatch(/belongs to cluster/);
  await expect(remove({ committed: { ...outdated, id: 'x' } })).rejects.toThrow(/committed configuration/);
  await world.settle(cluster.hosts.get('d')?.nodes.get('g0')?.close() ?? Promise.reject());
  expect(await remove({ committed: outdated })).toMatch(/later than/);
  expect(await cluster.violations()).toEqual([]);
});
