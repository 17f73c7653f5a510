import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { snapshotCommand } from '../../../../cli/operate/cluster/maintenance.ts';
import { memberListCommand, memberRemoveCommand } from '../../../../cli/operate/cluster/member.ts';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { kvPutCommand } from '../../../../cli/operate/coordination/kv.ts';
import { listCommand, rebalanceCommand } from '../../../../cli/operate/hosts/hosts.ts';
import { connectAdmin } from '../../../../src/client/index.ts';
import { PlacementCluster } from '../../../host/placement-cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { Operator, served } from './operator.ts';
// Virtual time does not wait for the import of the config file's parser.
import 'yaml';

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
      groups: () => ({ stateMachine: { apply: () => null, query: () => null } }),
      initialGroups: [{ name: 'other', members: [{ id: 'x', address: 'x' }] }],
    }),
  );
  await world.until(() => other.nodes.get('other')?.status().notReady === null);
  const { platform } = cluster.connection('operator');
  const env = () => testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a,x=x' }, clientPlatform: platform });
  expect(await world.settle(rebalanceCommand({ concurrency: '4' }, env()))).toBe(2);
  expect(await world.settle(listCommand({}, env()))).toBe(1);
  expect(await world.settle(listCommand({ allowUnrelatedHosts: true }, env()))).toBe(0);
  const { hosts } = connectAdmin({ members: ['a=a', 'x=x'], platform });
  await expect(world.settle(hosts.rebalance())).rejects.toMatchObject({ reason: 'mixed-clusters' });
  expect((await world.settle(hosts.list())).conflict).toContain('group other');
  expect([...other.nodes.keys()]).toEqual(['other']);
});

it('a rebalance fails if the endpoints name only a new, empty host', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c', 'd'], 1);
  await cluster.bootstrapped();
  const env = testMachine({ clientPlatform: cluster.connection('operator').platform });
  const code = await cluster.world.settle(rebalanceCommand({ concurrency: '4', endpoints: 'd=d' }, env));
  expect([code, env.errors.join('')]).toEqual([1, expect.stringContaining('have no groups')]);
});
