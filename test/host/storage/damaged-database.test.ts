import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { corruption } from '../../../src/platform/files/leveldb/verify-tables.ts';
import { shardNumberOf } from '../../../src/storage/disk/recovery/open-shard.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import { Total } from '../../node/nodes.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';

const members = [...'abc'].map((id) => ({ id, address: id }));
const groupIn = (isRegistrys) =>
  [...'ghijklmn'].find((name) => (shardNumberOf(name, 2) === shardNumberOf(REGISTRY, 2)) === isRegistrys);
/** The first group shares its database with the host's list of groups, and the second has the other shard. */
const [near, far] = [groupIn(true), groupIn(false)];

async function hosts() {
  const world = new SimulatedHosts();
  const [nodes, databases, events] = [{}, {}, []];
  for (const id of 'abc') {
    const machine = Object.assign(world.machine(id), {
      scrubIntervalMs: 500,
      layout: { backend: 'level', shards: 2 },
    });
    const forProcess = machine.databases.forProcess.bind(machine.databases);
    machine.disk.checkIntervalMs = 1000;
    machine.databases.forProcess = (process) => (directory) => {
      databases[id + directory] = forProcess(process)(directory);
      return databases[id + directory];
    };
  }
  const start = (id) => {
    world.machine(id).kill();
    return world.host(id, {
      groups: () => ({ stateMachine: new Total() }),
      initialGroups: [near, far].map((name) => ({ name, members })),
      onGroupOpened(node) {
        nodes[id + node.group] = node;
        node.on('storage-failed', () => events.push(`${id}${node.group} failed`));
        node.on('stopped', ({ error }) => error && events.push(`${id}${node.group} ${error.reason}`));
      },
    });
  };
  /** Makes every read of a group's database fail until it is opened again. Writes still succeed. */
  const breakReads = (id, group, error = corruption('000005.ldb is too short')) => {
    const refuse = () => Promise.reject(error);
    Object.assign(databases[`${id}/data/shard-${shardNumberOf(group, 2)}`], { get: refuse, getMany: refuse });
  };
  /** Makes every write to a group's database fail until it is opened again. */
  const failWrite = (id, group, error) => {
    databases[`${id}/data/shard-${shardNumberOf(group, 2)}`].batch = () => Promise.reject(error);
  };
  const ready = () =>
    world.until(() => Object.values(nodes).every((node) => node.status().notReady === null));
  for (const id of 'abc') await start(id);
  await ready();
  for (const group of [near, far]) await world.settle(nodes[`a${group}`].propose(7));
  await world.advance(200);
  return { world, nodes, events, start, ready, breakReads, failWrite };
}

describe('a damaged database', () => {
  it('fails the whole storage, which is then reopened once for all groups', async () => {
    const { world, nodes, events, ready, breakReads } = await hosts();
    breakReads('a', far);
    await world.advance(3000);
    expect(events.sort()).toEqual([`a${far} failed`, `a${near} failed`].sort());
    await ready();
    expect(await world.settle(nodes[`a${far}`].read('total'))).toBe(7);
  });

  it('that has the list of groups makes the host rejoin, once a majority has its data', async () => {
    const { world, nodes, events, start, ready, breakReads } = await hosts();
    breakReads('a', near);
    await world.advance(5000);
    expect(events.filter((event) => event.endsWith('quarantined'))).toHaveLength(2);
    await start('a');
    await ready();
    expect(await world.settle(nodes[`a${near}`].read('total'))).toBe(7);
  });

  it('on all hosts at once stops none of them, so that their memory can be backed up', async () => {
    const { world, nodes, events, breakReads } = await hosts();
    const backup = () =>
      world.settle(Readable.from(nodes[`a${near}`].backup()).toArray()).then(Buffer.concat);
    const before = await backup();
    for (const id of 'abc') breakReads(id, near);
    await world.advance(10_000);
    expect(events.filter((event) => !event.endsWith('failed'))).toEqual([]);
    expect(Object.values(nodes).map((node) => node.status().directoryLost)).toEqual(Array(6).fill(true));
    expect(await backup()).toEqual(before);
  });
});

const invalidArgument = (file) =>
  Object.assign(new Error(`IO error: shard-0/${file}: Invalid argument`), { code: 'LEVEL_IO_ERROR' });

it.each(['000007.log', '000008.ldb'])(
  'EINVAL from a sync of %s only makes the host reopen its storage',
  async (file) => {
    const { world, nodes, events, ready, failWrite } = await hosts();
    failWrite('a', near, invalidArgument(file));
    nodes[`a${near}`].propose(1).catch(() => {});
    await world.advance(5000);
    expect(events.sort()).toEqual([`a${far} failed`, `a${near} failed`].sort());
    await ready();
  },
);

it('EINVAL from a read of a table counts as damage', async () => {
  const { world, events, breakReads } = await hosts();
  breakReads('a', near, invalidArgument('000005.ldb'));
  await world.advance(5000);
  expect(events.filter((event) => event.endsWith('quarantined'))).toHaveLength(2);
});

it("an I/O error of a database leaves the other shard's group alone, and is retried without limit", async () => {
  const { world, events, breakReads } = await hosts();
  breakReads('a', far, Object.assign(new Error('IO error: Input/output error'), { code: 'LEVEL_IO_ERROR' }));
  await world.until(() => events.length > 10);
  expect(new Set(events)).toEqual(new Set([`a${far} failed`]));
});
