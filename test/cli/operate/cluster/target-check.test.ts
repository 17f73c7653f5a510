import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { snapshotCommand } from '../../../../cli/operate/cluster/maintenance.ts';
import { memberListCommand, memberRemoveCommand } from '../../../../cli/operate/cluster/member.ts';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { kvPutCommand } from '../../../../cli/operate/coordination/kv.ts';
import {
  balanceCommand,
  drainCommand,
  listCommand,
  rebalanceCommand,
} from '../../../../cli/operate/hosts/hosts.ts';
import { connectAdmin } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import { memoryStorage } from '../../../../src/storage/index.ts';
import { PlacementCluster } from '../../../host/placement/placement-cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { Operator, served } from './operator.ts';
// Virtual time does not wait for the import of the config file's parser.
import 'yaml';

const stateless = () => ({
  apply: () => null,
  query: () => null,
  snapshot: () => [],
  restore: async () => {},
});
const at = (id: string) => ({ id, address: id });

/** Plays with the cluster of `a`, `b` and `c`, and another cluster whose only member is `x`. */
const withTwoClusters = (
  script: (operator: Operator, ids: { own: string; other: string }) => Promise<void>,
) =>
  Operator.play(
    async (operator) => {
      const bootstrap = { members: [{ id: 'x', address: 'x' }] };
      await using other = await operator.cluster.open('x', { ...served, serveClients: true, bootstrap });
      await other.ready();
      await script(operator, {
        own: operator.cluster.leader.status().clusterId ?? '',
        other: other.status().clusterId ?? '',
      });
    },
    () => ({ serveClients: true }),
  );

it('endpoints of two clusters make a change fail, and a reading command warn', () =>
  withTwoClusters(async (operator, { own, other }) => {
    const endpoints = 'x=x,a=a,b=b';
    const refused = { code: 2, err: expect.stringMatching(`different clusters.*${own}.*${other}`) };
    expect(await operator.run(memberRemoveCommand, { endpoints, ids: ['c'] })).toMatchObject(refused);
    expect(await operator.run(kvPutCommand, { endpoints, name: 'k', value: 'v' })).toMatchObject(refused);
    expect(operator.cluster.leader.status().configuration.voters).toHaveLength(3);
    const status = await operator.run(statusCommand, { endpoints, interval: '2s', json: true });
    expect(JSON.parse(status.out)).toMatchObject({
      health: 'degraded',
      clusterId: own,
      problems: [{ kind: 'mixed-clusters' }],
    });
    expect(await operator.run(memberListCommand, { endpoints })).toMatchObject({
      ...refused,
      code: 1,
      out: expect.stringMatching(/^MEMBER.*\n([abc] +[abc] +voter +\w+\n){3}$/),
    });
  }));

it('a variable that overrides the config file must lead to the same cluster, and so must a pin', () =>
  withTwoClusters(async (operator, { own, other }) => {
    const config = join(temporaryFolder(), 'kontiki.yaml');
    const snapshotWith = (text: string) => {
      writeFileSync(config, text);
      return operator.run(snapshotCommand, { config });
    };
    for (const text of ['endpoints: x=x', 'endpoints: gone=gone', 'group: other', `clusterId: ${other}`]) {
      const env = operator.environment();
      if (text.startsWith('group')) Object.assign(env.variables, { KONTIKI_GROUP: 'default' });
      writeFileSync(config, text);
      expect([text, (await operator.run(snapshotCommand, { config }, env)).code]).toEqual([text, 2]);
    }
    expect(operator.cluster.leader.status().snapshot).toBeNull();
    writeFileSync(config, 'endpoints: x=x');
    expect(await operator.run(memberListCommand, { config })).toMatchObject({ code: 2, out: '' });
    expect(await operator.run(memberListCommand, { config, endpoints: 'a=a' })).toMatchObject({ code: 0 });
    expect(await snapshotWith(`endpoints: c=c\nclusterId: ${own}`)).toMatchObject({
      code: 0,
      err: expect.stringContaining(`Using cluster ${own}`),
    });
  }));

it('hosts that no group connects are not rebalanced together', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c'], 2);
  await cluster.bootstrapped();
  const { world } = cluster;
  const other = await world.settle(
    world.machine('x').open({
      serveAdmin: { insecure: true },
      groups: () => ({ stateMachine: stateless() }),
      initialGroups: [{ name: 'other', members: [{ id: 'x', address: 'x' }] }],
    }),
  );
  await world.until(() => other.nodes.get('other')?.status().notReady === null);
  const { platform } = cluster.connection('operator');
  const env = () => testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a,x=x' }, clientPlatform: platform });
  expect(await world.settle(rebalanceCommand({ concurrency: '4' }, env()))).toBe(2);
  expect(await world.settle(drainCommand({ host: 'a', replicas: true, concurrency: '4' }, env()))).toBe(2);
  const listing = env();
  expect(outcomeOf(await world.settle(listCommand({}, listing)), listing)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/g0.*other/s),
    err: expect.stringContaining('no group connects'),
  });
  expect(await world.settle(drainCommand({ host: 'a', concurrency: '4' }, env()))).toBe(0);
  const { hosts } = connectAdmin({ members: ['a=a', 'x=x'], platform });
  await expect(world.settle(hosts.rebalance())).rejects.toMatchObject({ reason: 'mixed-clusters' });
  expect((await world.settle(hosts.list())).conflict).toContain('group other');
  expect([...other.nodes.keys()]).toEqual(['other']);
  await world.settle(hosts.drain('a'));
  // A second cluster with the name g0 proves that there are two installations.
  const bootstrap = { members: [{ id: 'x', address: 'x' }] };
  const twin = await world.settle(other.open('g0', { stateMachine: stateless(), bootstrap }));
  await world.settle(twin.ready());
  expect(await world.settle(listCommand({}, env()))).toBe(1);
  await expect(world.settle(hosts.release('a'))).rejects.toMatchObject({ reason: 'mixed-clusters' });
});

it('a rebalance fails if the endpoints name only a new, empty host', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c', 'd'], 1);
  await cluster.bootstrapped();
  const env = testMachine({ clientPlatform: cluster.connection('operator').platform });
  const code = await cluster.world.settle(rebalanceCommand({ concurrency: '4', endpoints: 'd=d' }, env));
  expect([code, env.errors.join('')]).toEqual([1, expect.stringContaining('no host has a group')]);
  expect(await cluster.world.settle(balanceCommand({ concurrency: '4', endpoints: 'd=d,x=x' }, env))).toBe(1);
});

it('a balance waits for the groups of hosts that have just started', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c'], 2);
  await cluster.world.until(() => cluster.hosts.size === 3);
  const env = testMachine({ clientPlatform: cluster.connection('operator').platform });
  expect(
    await cluster.world.settle(balanceCommand({ concurrency: '4', endpoints: 'a=a,b=b,c=c' }, env)),
  ).toBe(0);
});

it.each(['initial groups', 'a move'])('hosts that share no group are related by %s', async (relation) => {
  const cluster = new PlacementCluster(1, [], 0);
  const { world } = cluster;
  const isMoved = relation === 'a move';
  const initialGroups = ['a', isMoved ? 'a' : 'b'].map((id, n) => ({ name: `g${n}`, members: [at(id)] }));
  for (const id of ['a', 'b']) {
    const own = isMoved && id === 'b' ? {} : { initialGroups };
    const groups = () => ({ stateMachine: stateless() });
    const host = await world.settle(
      world.machine(id).open({ serveAdmin: { insecure: true }, groups, ...own }),
    );
    await world.settle(Promise.all([...host.nodes.values()].map((node) => node.ready())));
  }
  const { platform } = cluster.connection('operator');
  const operator = () => connectAdmin({ members: ['a=a', 'b=b'], platform }).hosts;
  const { groups } = await world.settle(operator().rebalance());
  expect(groups.flatMap(({ voters }) => voters).sort()).toEqual(['a', 'b']);
  expect((await world.settle(operator().setReplicas(2))).steps.add).toBe(2);
});

it('a member that has lost its disk and bootstrapped again does not block its own removal', () =>
  Operator.play(async (operator) => {
    const { cluster } = operator;
    const [id = ''] = operator.followers;
    await cluster.nodes.find((node) => node.id === id)?.close();
    for (const other of 'abc') cluster.network.cut({ from: other, to: id });
    await using stray = await cluster.open(id, {
      ...served,
      storage: memoryStorage(),
      bootstrap: { members: [at(id)] },
    });
    await stray.ready();
    const { leader } = JSON.parse((await operator.run(memberListCommand, { json: true })).out);
    expect(stray.status().clusterId).not.toBe(
      cluster.nodes.find((node) => node.id === leader)?.status().clusterId,
    );
    expect(await operator.run(memberRemoveCommand, { ids: [id] })).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^Voters: \w, \w\n$/),
    });
  }));

it('a variable may replace the endpoint of a member that is down in the config file', () =>
  Operator.play(async (operator) => {
    const [id = ''] = operator.followers;
    await operator.cluster.nodes.find((node) => node.id === id)?.close();
    const config = join(temporaryFolder(), 'kontiki.yaml');
    writeFileSync(config, `endpoints: ${id}=${id}`);
    expect(await operator.run(memberRemoveCommand, { config, ids: [id] })).toMatchObject({ code: 0 });
  }));

it('a membership change waits a minute for its cluster, and a watch notices one that starts late', () =>
  Operator.play(async (operator) => {
    const env = operator.environment();
    const watch = operator.run(statusCommand, { endpoints: 'a=a,b=b,x=x', interval: '2s', watch: true }, env);
    const removal = operator.run(memberRemoveCommand, { endpoints: 'x=x', ids: ['y'] });
    await sleep(operator.cluster.clientPlatform.clock, 15_000);
    await using _late = await operator.cluster.open('x', { ...served, bootstrap: { members: [at('x')] } });
    expect((await removal).err).toContain('Using cluster');
    await sleep(operator.cluster.clientPlatform.clock, 5000);
    env.interrupt();
    expect((await watch).out).toContain('different clusters');
  }));

it('the search for a service follows --timeout, so slow answers are not taken for missing ones', () =>
  Operator.play(async ({ cluster }) => {
    const { clock, dial } = cluster.clientPlatform;
    const slowDial = (to, hello, owner) =>
      dial(to, hello, {
        opened: () => owner.opened(),
        closed: (why) => owner.closed(why),
        receive: (message) => void clock.setTimer(4000, () => owner.receive(message)),
      });
    const clientPlatform = { ...cluster.clientPlatform, dial: slowDial };
    const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a' }, clientPlatform });
    const code = await statusCommand({ interval: '2s', service: true, timeout: '20s' }, env);
    expect(outcomeOf(code, env).err).toContain('do not lead to a service');
  }));
