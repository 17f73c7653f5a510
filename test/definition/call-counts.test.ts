import { CommandRefused } from 'kontiki';
import { connect } from 'kontiki/client';
import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { metricProducer } from '../../src/adapters/opentelemetry.ts';
import { collectMetrics } from '../../src/adapters/prom-client.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';
import { deploy, withCluster } from './cluster.ts';
import { bug, eventsOf, shop } from './writes/shop.ts';

/** Adds up the series of the nodes, and leaves out those that are zero. */
function countsOf(nodes, kind = 'commands') {
  const counts = {};
  for (const { labels, value } of nodes.flatMap((node) => node.metrics()[`raft_definition_${kind}_total`])) {
    const key = Object.values(labels).join(' ');
    if (value > 0) counts[key] = (counts[key] ?? 0) + value;
  }
  return counts;
}

function refuse() {
  throw new CommandRefused('no');
}

describe.each(['writes', 'commands'])('with replicate: %s', (replicate) => {
  const definition = shop({ replicate, queries: { refused: refuse, broken: bug } });

  it('a command counts once in the cluster, wherever it is called', () =>
    withCluster(definition, async (cluster) => {
      const client = await connect({ members: cluster.members, platform: cluster.clientPlatform });
      for (const target of [cluster.leader, cluster.follower, client]) {
        const api = definition.bind(target);
        await api.add(1);
        await api.put({ id: 1 }, { idempotencyKey: 'key' });
        await expect(api.refuse()).rejects.toThrow('no');
      }
      await definition.bind(client).later(['bump', '', 10]);
      await cluster.sleep(1000);
      expect(await definition.bind(client).total()).toBe(4);
      const expected = { 'add ok': 3, 'put ok': 1, 'put repeated': 2, 'refuse refused': 3, 'later ok': 1 };
      expect(countsOf(cluster.nodes)).toEqual(expected);
      expect(countsOf([cluster.leader])).toEqual(expected);
      await client.close();
    }));

  it('a restart does not count the commands that it replays', () =>
    withCluster(definition, async (cluster) => {
      await definition.bind(cluster.leader).add(1);
      await deploy(cluster, definition);
      await definition.bind(cluster.leader).remove(1);
      expect(countsOf(cluster.nodes)).toEqual({ 'remove ok': 1 });
    }));

  it('a command whose entry is lost in an election counts only where it commits', () =>
    withCluster(definition, async (cluster) => {
      const { leader, follower } = cluster;
      await definition.bind(leader).add(1);
      const heal = cluster.isolate(leader.id);
      const cutOff = Promise.allSettled([10, 100].map((amount) => definition.bind(leader).add(amount)));
      await cluster.until(() =>
        cluster.nodes.some((node) => node !== leader && node.status().role === 'leader'),
      );
      await cluster.sleep(100);
      await definition.bind(follower).remove(1);
      heal();
      await cutOff;
      await cluster.settle();
      const total = await definition.bind(follower).total();
      expect(countsOf(cluster.nodes)).toEqual({
        'add ok': `${total}`.replaceAll('0', '').length,
        'remove ok': 1,
      });
    }));

  it('a query counts by its outcome', () =>
    withCluster(definition, async (cluster) => {
      const api = definition.bind(cluster.follower);
      await Promise.allSettled([api.total(), api.total(), api.refused(), api.broken()]);
      expect(countsOf(cluster.nodes, 'queries')).toEqual({
        'total ok': 2,
        'refused refused': 1,
        'broken failed': 1,
      });
    }));

  it('a name that the code does not declare becomes no label', () =>
    withCluster(definition, async (cluster) => {
      const other = shop({ replicate, commands: { a() {}, b() {} }, queries: { c() {} } }).bind(
        cluster.leader,
      );
      await Promise.allSettled([other.a(), other.b(), other.c(), cluster.leader.propose(null)]);
      const commands = countsOf(cluster.nodes);
      expect(commands).toEqual(
        replicate === 'writes'
          ? { '#undeclared failed': 2, '#undeclared refused': 1 }
          : { '#undeclared refused': 3 },
      );
      expect(countsOf(cluster.nodes, 'queries')).toEqual({ '#undeclared refused': 1 });
    }));
});

it('a handler that throws counts as failed', () => {
  const definition = shop({ commands: { bug } });
  return withCluster(definition, async (cluster) => {
    eventsOf(cluster, 'handler-failed');
    await expect(definition.bind(cluster.follower).bug()).rejects.toThrow('a bug');
    expect(countsOf(cluster.nodes)).toEqual({ 'bug failed': 1 });
  });
});

it('prom-client and OpenTelemetry export the counts of a host, by group or in total', async () => {
  const world = new SimulatedHosts();
  const host = await world.host('a');
  const definition = shop();
  for (const group of ['x', 'y']) {
    const [node] = await world.bootstrap(group, [host], { stateMachine: definition.create() });
    await world.settle(definition.bind(node).add(1));
  }
  const nodes = () => host.nodes.values();
  const registry = new Registry();
  collectMetrics({ registry, nodes });
  const text = await registry.metrics();
  expect(text).toContain(
    'raft_definition_commands_total{replica="a",group="x",command="add",outcome="ok"} 1',
  );
  expect(text).toContain(
    'raft_definition_commands_total{replica="a",group="y",command="add",outcome="failed"} 0',
  );
  const { resourceMetrics } = await metricProducer({ nodes, hostTotals: true }).collect();
  const metric = resourceMetrics.scopeMetrics[0].metrics.find(
    ({ descriptor }) => descriptor.name === 'raft_definition_commands_total',
  );
  expect(metric.dataPoints.find(({ value }) => value > 0)).toMatchObject({
    attributes: { replica: 'a', command: 'add', outcome: 'ok' },
    value: 2,
  });
});
