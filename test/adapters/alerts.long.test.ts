import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { collectMetrics, type MetricsSources } from '../../src/adapters/prom-client.ts';
import { hooks, type RaftHost } from '../../src/index.ts';
import { pluginHook } from '../../src/node/runtime/plugin.ts';
import { RELEASE } from '../../src/platform/release.ts';
import { ServedCluster } from '../client/served-cluster.ts';
import { insertPages, onSharedDisks } from '../sqlite/database/space/shared-disks.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';
import { certificateOf } from '../transport/certificates.ts';
import { SECRET } from '../transport/secrets.ts';
import { evaluate, type Scrape, type Series, secondsOf } from './promql.ts';

const rules: { alert: string; expr: string; for?: string }[] = parse(
  readFileSync(new URL('../../monitoring/alerts.yaml', import.meta.url), 'utf8'),
).groups[0].rules;

async function seriesOf(nodes: MetricsSources): Promise<Series[]> {
  const registry = new Registry();
  collectMetrics({ registry, nodes });
  return [...(await registry.metrics()).matchAll(/^(\w+)\{(.*)\} (.*)$/gm)].map(
    ([, name = '', text = '', value]) => ({
      name,
      labels: Object.fromEntries([...text.matchAll(/(\w+)="([^"]*)"/g)].map(([, ...pair]) => pair)),
      value: Number(value),
    }),
  );
}

const raft = { heartbeatIntervalMs: 2000, electionTimeoutMinMs: 5000, electionTimeoutMaxMs: 8000 };

/** Starts one group on three hosts, led by `a`. The commands `throw` and `diverge` misbehave on `c`. */
async function monitored() {
  const world = new SimulatedHosts();
  const members = [...'abc'].map((id) => ({ id, address: id }));
  const hosts = new Map<string, RaftHost>();
  const start = async (id: string) => {
    let [total, size] = [0, 0];
    const memory = {
      size: () => size,
      capacity: () => (id === 'c' ? 1e7 : 1e9),
      grows: (command) => command === 'grow',
    };
    const stateMachine = {
      apply(command: string) {
        if (id === 'c' && command === 'throw') throw new Error('a bug');
        if (command === 'grow') size += 1e7;
        if (command === 'break snapshots') Object.assign(this, { snapshot: () => null });
        total += id === 'c' && command === 'diverge' ? 2 : 1;
      },
      query: () => total,
      snapshot: () => [Buffer.from(String(total))],
      async restore(chunks) {
        total = Number(await text(chunks));
      },
      [hooks]: { digest: () => String(total), [pluginHook]: { release: RELEASE, memory: () => memory } },
    };
    const options = { groups: () => ({ stateMachine, raft }), initialGroups: [{ name: 'g', members }] };
    hosts.set(
      id,
      await world.host(id, { ...options, onGroupOpened: (node) => node.on('stopped', () => {}) }),
    );
  };
  for (const { id } of members) await start(id);
  const node = (id: string) =>
    hosts.get(id)?.nodes.get('g') as NonNullable<ReturnType<RaftHost['nodes']['get']>>;
  await world.until(() => members.every(({ id }) => node(id).status().notReady === null));
  const write = (command: string) => world.settle(node('a').propose(command as never));
  const kill = (id: string) => {
    world.machine(id).kill();
    hosts.delete(id);
  };
  const scrapes: Scrape[] = [];
  const scrape = async () => {
    const series = await Promise.all([...hosts.values()].map((host) => seriesOf(() => host.nodes.values())));
    scrapes.push({ atS: world.nowMs / 1000, series: series.flat() });
    return scrapes;
  };
  await world.advance(60_000);
  return { world, node, start, write, kill, scrape };
}

type Monitored = Awaited<ReturnType<typeof monitored>>;

const causes: Record<string, (cluster: Monitored) => unknown> = {
  KontikiNoLeader: ({ kill }) => [...'ab'].map(kill),
  KontikiReplicaStopped: ({ write }) => write('throw'),
  KontikiMemberUnreachable: ({ kill }) => kill('c'),
  async KontikiFrequentElections({ world, node }) {
    for (const [from = '', to = ''] of ['ab', 'ba', 'ab', 'ba', 'ab', 'ba']) {
      await world.settle(node(from).transferLeadership(to));
      await world.advance(5000);
    }
  },
  async KontikiDirectoryLost({ world, kill, start }) {
    const { disk } = world.machine('c');
    disk.checkIntervalMs = 1000;
    for (const id of 'bc') kill(id);
    await start('c');
    disk.removeFolder('/data');
  },
  async KontikiQuarantinedCopies({ world, write, kill, start }) {
    const copy = world.machine('c').copyDisk();
    await write('later');
    await world.advance(1000);
    kill('c');
    world.machine('c').replaceDisk(copy);
    await start('c');
    await world.advance(5000);
    kill('c');
    await start('c');
  },
  async KontikiLogIncomplete({ world, write, kill, start }) {
    for (const command of ['damaged', 'later', 'last']) await write(command);
    await world.advance(10_000);
    for (const id of 'abc') kill(id);
    const [{ disk }, path] = [world.machine('c'), '/data/shard-0/000000000001.blocks'];
    disk.damage(path, Buffer.from(disk.inspect(path)).indexOf('damaged'), 0xff);
    await start('c');
  },
  async KontikiSnapshotsFailing({ world, write, node }) {
    await write('break snapshots');
    node('a').on('snapshot-failed', () => {});
    for (let attempt = 0; attempt < 3; attempt += 1)
      await world.settle(
        node('a')
          .snapshot()
          .catch(() => {}),
      );
  },
  async KontikiDiskNearlyFull({ world, write }) {
    const { device } = world.machine('b');
    device.registerUsage(() => 1e9);
    device.fill(1e7);
    await write('any');
  },
  async KontikiShortOfMemory({ world, write, kill }) {
    await write('grow');
    await world.advance(1000);
    kill('c');
    await expect(write('grow')).rejects.toThrow('member c is short of memory');
    await write('any');
  },
  async KontikiReplicasDiverged({ world, write, node }) {
    await write('diverge');
    await world.settle(node('a').checkConsistency());
  },
  async KontikiConsistencyUnknown({ world, write, kill, node }) {
    kill('c');
    await write('any');
    await world.settle(node('a').checkConsistency());
  },
};

const ruleOf = (name: string) => rules.find(({ alert }) => alert === name) as (typeof rules)[number];

it.each(Object.entries(causes))(
  '%s is silent on healthy hosts, and fires on its condition',
  async (name, cause) => {
    const { expr, for: duration = '0s' } = ruleOf(name);
    const cluster = await monitored();
    expect(evaluate(expr, await cluster.scrape())).toEqual([]);
    await cause(cluster);
    await cluster.world.advance(60_000);
    for (let third = 0; third <= 3; third += 1) {
      if (third > 0) await cluster.world.advance((secondsOf(duration) * 1000) / 3);
      expect(evaluate(expr, await cluster.scrape())).not.toEqual([]);
    }
  },
);

it('KontikiSqlRoomLow is silent on a disk of four times the database, and fires before an insert fails', () =>
  onSharedDisks({ sizesMiB: [8] }, async (cluster, { node }) => {
    const isFiringAfter = async (sql: string) => {
      await cluster.client().execute(sql);
      await cluster.sleep(1000);
      return (
        evaluate(ruleOf('KontikiSqlRoomLow').expr, [{ atS: 0, series: await seriesOf([node]) }]).length > 0
      );
    };
    expect(await isFiringAfter(insertPages(500))).toBe(false);
    expect(await isFiringAfter(insertPages(60))).toBe(true);
    expect(await isFiringAfter(insertPages(20))).toBe(true);
    expect(await isFiringAfter('DELETE FROM bulk WHERE id <= 80')).toBe(false);
  }));

it('KontikiCertificateExpiring fires 14 days before the certificate expires', async () => {
  const served = new ServedCluster();
  try {
    const { node } = await served.openAlone('n1', { tls: certificateOf('n1') });
    const series = await seriesOf([node]);
    const expiryS = Math.min(...(node.status().certificates ?? []).map(({ validToMs }) => validToMs / 1000));
    const fires = (days: number) =>
      evaluate(ruleOf('KontikiCertificateExpiring').expr, [{ atS: expiryS - days * 86_400, series }]).length >
      0;
    expect([fires(15), fires(13)]).toEqual([false, true]);
  } finally {
    await served.close();
  }
});

it.each([
  ['dialled', 1],
  ['accepted', 1],
  ['refused', 0],
] as const)('KontikiPlainAccepted fires only in a round: %s', async (plain, count) => {
  const served = new ServedCluster();
  try {
    const { node } = await served.openAlone('n1', { tls: { ...certificateOf('n1'), plain } });
    const scrape = { atS: 0, series: await seriesOf([node]) };
    expect(evaluate(ruleOf('KontikiPlainAccepted').expr, [scrape])).toHaveLength(count);
  } finally {
    await served.close();
  }
});

it('KontikiRevokedListInvalid fires while the list has a mistake', async () => {
  const served = new ServedCluster();
  try {
    const revoked = ['old'];
    const { node } = await served.openAlone('n1', { secret: SECRET, revoked: () => revoked });
    const firing = async () =>
      evaluate(ruleOf('KontikiRevokedListInvalid').expr, [{ atS: 0, series: await seriesOf([node]) }]);
    expect(await firing()).toHaveLength(0);
    revoked.push('worker@yesterday');
    await expect.poll(firing, { timeout: 30_000 }).toHaveLength(1);
  } finally {
    await served.close();
  }
});

it('every alert on replicas is tested', () => {
  const tested = [
    ...Object.keys(causes),
    'KontikiSqlRoomLow',
    'KontikiCertificateExpiring',
    'KontikiPlainAccepted',
    'KontikiRevokedListInvalid',
  ];
  // promtool.long.test.ts tests these, because `evaluate` lacks their functions.
  tested.push('KontikiHandlerFailing', 'KontikiTasksDead', 'KontikiTasksWaiting');
  expect(tested.sort()).toEqual(rules.map(({ alert }) => alert).sort());
});
