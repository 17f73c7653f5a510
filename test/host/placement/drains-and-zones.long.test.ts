import { describe, expect, it } from 'vitest';
import { clusterViewOf } from '../../../cli/operate/cluster/cluster-view.ts';
import { diagnose } from '../../../cli/operate/cluster/diagnosis/diagnosis.ts';
import { releaseCommand, replicasCommand } from '../../../cli/operate/hosts/hosts.ts';
import { connectAdmin } from '../../../src/client/index.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import { RawCalls } from '../../admin/raw-calls.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../support/cli.ts';
import type { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { PlacementCluster } from './placement-cluster.ts';

async function started(ids: string, groups: number, zones: Record<string, string> = {}) {
  const cluster = new PlacementCluster(1, [...ids], groups, {}, zones);
  await cluster.bootstrapped();
  const { world } = cluster;
  const restart = async (id: string) => {
    cluster.kill(id, { power: true });
    cluster.start(id);
    await world.advance(2000);
  };
  return { cluster, world, restart, hosts: cluster.operator('operator').hosts };
}

describe('drain marks', () => {
  it('a host that was drained of its replicas gets none, even after a restart, until it is released', async () => {
    const { world, hosts, restart } = await started('abcde', 2);
    await world.settle(hosts.drain('a', { replicas: true }));
    await restart('a');
    await world.settle(hosts.drain('b', { replicas: true }));
    const drained = await world.settle(hosts.rebalance());
    expect(drained.hosts.map(({ replicas }) => replicas)).toEqual([0, 0, 2, 2, 2]);
    await world.settle(hosts.release('a'));
    expect((await world.settle(hosts.rebalance())).hosts[0]).toMatchObject({ replicas: 1, drained: null });
  });

  it('only one of two simultaneous drains succeeds, and its mark ends with a restart', async () => {
    const { cluster, world, hosts, restart } = await started('abc', 1);
    const other = cluster.operator('other').hosts;
    const outcomes = await world.settle(Promise.allSettled([hosts.drain('b'), other.drain('c')]));
    expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    const [winner, loser] =
      outcomes[0].status === 'fulfilled' ? (['b', 'c'] as const) : (['c', 'b'] as const);
    const listed = await world.settle(hosts.list());
    expect(listed.hosts.filter(({ drained }) => drained).map(({ id }) => id)).toEqual([winner]);
    await restart(winner);
    await world.settle(hosts.drain(loser));
  });

  it('a drained host still votes', async () => {
    const { cluster, world, hosts } = await started('abc', 1);
    await world.settle(hosts.drain('b'));
    cluster.kill('a');
    cluster.write('g0');
    await world.until(() => cluster.writes.acknowledged === 1);
  });

  it('a running host that the operator cannot reach is not called safe to stop, but a dead one is', async () => {
    const { cluster, world, hosts } = await started('abc', 1);
    world.network.cut([{ from: 'operator', to: 'c' }]);
    const admin = connectAdmin({ ...cluster.connection('operator'), requestTimeoutMs: 200 });
    await expect(world.settle(admin.hosts.drain('c'))).rejects.toThrow(/cannot record the drain/);
    cluster.kill('c');
    expect((await world.settle(hosts.drain('c'))).notes[0]?.kind).toBe('drain-not-recorded');
  });
});

it('neither a drain nor a removal counts a voter whose disk hangs', async () => {
  const { cluster, world, hosts } = await started('abc', 1);
  world.machine('b').device.stall();
  cluster.write('g0');
  await world.advance(4000);
  await expect(world.settle(hosts.drain('c'))).rejects.toThrow(/b is not ready/);
  const admin = connectAdmin({ ...cluster.connection('operator'), group: 'g0' });
  await expect(world.settle(admin.changeMembership({ remove: ['c'] }))).rejects.toMatchObject({
    reason: 'would-lose-quorum',
  });
});

it('an operation refuses ids with which it would do nothing', async () => {
  const { cluster, world, hosts } = await started('abcde', 1);
  const connection = cluster.connection('careless operator');
  const misspelled = connectAdmin({ ...connection, members: ['a=a', 'x=x'], requestTimeoutMs: 200 }).hosts;
  for (const operation of [
    () => hosts.replace('C', 'd'),
    () => hosts.replace('c', 'D'),
    () => hosts.replace('d', 'c'),
    () => hosts.replace('d'),
    () => hosts.release('x'),
    () => misspelled.drain('x'),
  ])
    await expect(world.settle(operation())).rejects.toMatchObject({ reason: 'unknown-member' });
  const empty = connectAdmin({ ...connection, members: ['d=d'] }).hosts;
  await expect(world.settle(empty.rebalance())).rejects.toMatchObject({ reason: 'unknown-member' });
  await world.settle(hosts.replace('c', 'd'));
  await world.settle(hosts.replace('c', 'd'));
  // Only the latest replacement of a host may be repeated.
  await world.settle(hosts.replace('d', 'c'));
  await world.settle(hosts.replace('c', 'e'));
  await expect(world.settle(hosts.replace('c', 'd'))).rejects.toMatchObject({ reason: 'unknown-member' });
});

it('a host refuses to place or delete its registry of groups', async () => {
  const { cluster, world } = await started('abc', 1);
  using raw = new RawCalls(cluster.connection('operator'));
  for (const operation of ['hosts.place', 'hosts.delete'])
    await expect(world.settle(raw.call(operation, {}, REGISTRY))).rejects.toThrow('is reserved');
});

it('hosts replicas shrinks only when asked to, grows over the zones, and notes the risks', async () => {
  const { cluster, world, hosts } = await started('abcde', 2, { a: 'x', b: 'x', c: 'x', d: 'y', e: 'z' });
  const { platform, members } = cluster.connection('operator');
  const run = async (command: (env: ReturnType<typeof testMachine>) => Promise<number>) => {
    const env = testMachine({
      variables: { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c,d=d,e=e' },
      clientPlatform: platform,
    });
    return outcomeOf(await world.settle(command(env)), env);
  };
  const replicas = (count: string, shrink = false) =>
    run((env) => replicasCommand({ count, concurrency: '4', ...(shrink && { shrink }) }, env));
  for (const count of ['1', '6', '0', 'x']) expect((await replicas(count)).code).toBe(2);
  const shrunk = await replicas('1', true);
  expect(shrunk).toMatchObject({ code: 0, out: expect.stringMatching(/tolerate no failure.*Zone x holds/s) });
  const status = await world.settle(connectAdmin({ members, platform, group: 'g0' }).status());
  expect(diagnose(clusterViewOf(status), 0)).toMatchObject({
    health: 'healthy',
    notes: [{ kind: 'no-fault-tolerance' }, { kind: 'zone-majority' }],
  });
  expect((await replicas('3')).out).toContain('replicas added: 4');
  const { groups, notes } = await world.settle(hosts.list());
  for (const { voters } of groups) expect([...voters].sort().join('')).toMatch(/^[abc]de$/);
  expect(notes).toEqual([]);
  expect((await run((env) => releaseCommand({ host: 'q', concurrency: '4' }, env))).code).not.toBe(0);
});

it('an initial member with a new disk does not bootstrap a group that has moved to another host', async () => {
  const cluster = new PlacementCluster(1, [], 0);
  const world: SimulatedHosts = cluster.world;
  const options = {
    serveAdmin: { insecure: true },
    groups: () => ({ stateMachine: { apply() {}, query() {} } }),
    initialGroups: [{ name: 'g0', members: [{ id: 'a', address: 'a' }] }],
  } as const;
  const first = await world.host('a', options);
  await world.host('b', options);
  await world.until(() => first.nodes.get('g0')?.status().notReady === null);
  const admin = connectAdmin({ ...cluster.connection('operator'), members: ['a=a', 'b=b'] });
  await world.settle(admin.hosts.drain('a', { replicas: true }));
  for (const id of 'ab') world.machine(id).kill();
  world.machine('a').disk.wipe();
  await world.host('b', options);
  const wiped = await world.host('a', options);
  await world.advance(8000);
  expect(wiped.nodes.get('g0')?.status()).toMatchObject({
    clusterId: null,
    bootstrap: { knownBy: [{ id: 'b' }] },
  });
});
