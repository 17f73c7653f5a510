import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { statusCommand } from '../../../cli/operate/cluster/status.ts';
import { snapshotPolicy } from '../../../src/index.ts';
import { HOLD_MS } from '../../../src/node/snapshots/log-holds.ts';
import { sizes } from '../../../src/platform/sizes.ts';
import { LogSource } from '../../../src/service/archive/log-source.ts';
import { memoryStorage } from '../../../src/storage/memory.ts';
import { served } from '../../cli/operate/cluster/operator.ts';
import { definition, items, withRows } from '../../cli/operate/rows/shop-operator.ts';
import { deploy } from '../../definition/cluster.ts';
import { shop } from '../../definition/writes/shop.ts';
import { Archiver } from './archiver.ts';

/** The members keep no entry behind a snapshot, unless an archive holds it. */
const forgetful = () => ({ snapshots: snapshotPolicy({ entries: 10, keepEntries: 0 }) });
const withArchiver = (script, options = forgetful) =>
  withRows((world) => script({ ...world, archiver: new Archiver(world.cluster) }), options);
const putAll = async (api, rows) => {
  for (const row of rows) await api.put(row);
};
const floors = (cluster) => cluster.nodes.map((node) => node.status().floorIndex);

function useSmallFiles() {
  const { archiveFileBytes } = sizes;
  sizes.archiveFileBytes = 1000;
  onTestFinished(() => void Object.assign(sizes, { archiveFileBytes }));
}

it('each date gives the rows of its moment, through snapshots and the loss of the leader', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    const stop = await archiver.start();
    await putAll(api, items(30));
    const first = await archiver.moment();
    await cluster.stop(cluster.leader.id);
    await cluster.elected();
    await putAll(definition.bind(cluster.leader), items(40, { by: 'second' }));
    await stop();
    expect(await archiver.itemsAt(first)).toEqual(items(30));
    expect(await archiver.itemsAt()).toEqual(items(40, { by: 'second' }));
    expect(await archiver.ranges()).toMatchObject([{ gap: null }]);
    await expect(archiver.itemsAt(first - 60_000)).rejects.toThrow(
      /it begins later. The nearest moment is --at 2/,
    );
  }));

it('an idle cluster makes it write nothing, also after a restart, and only its first read is audited', () =>
  withArchiver(async ({ api, cluster, archiver, audited }) => {
    let stop = await archiver.start();
    for (const id of [1, 2, 3]) await api.put({ id }).then(() => archiver.moment());
    const { changes } = archiver;
    await cluster.sleep(20_000);
    await stop();
    stop = await archiver.start();
    await stop();
    expect(archiver.changes).toBe(changes);
    expect(audited.filter(({ phase }) => phase === 'started').map(({ operation }) => operation)).toEqual([
      'backup',
      'readLog',
    ]);
  }));

it('every member holds its log for a stopped archive, which then continues without a backup', () =>
  withArchiver(async ({ api, cluster, archiver, operator }) => {
    await (await archiver.start())();
    const held = cluster.nodes.map((node) => node.status().appliedIndex);
    await putAll(api, items(50));
    await cluster.sleep(30_000);
    expect(floors(cluster)).toEqual(held);
    for (const node of cluster.nodes) {
      expect(node.status().archives).toMatchObject([{ folder: archiver.folder }]);
      expect(node.metrics().raft_archive_delay_seconds).toBeGreaterThan(30);
    }
    const note = `The archive ${archiver.folder} has stopped, and lacks the writes of the last 3`;
    expect(await operator.run(statusCommand, { interval: '1s' })).toMatchObject({
      code: 0,
      out: expect.stringContaining(note),
    });
    const stop = await archiver.start();
    expect((await operator.run(statusCommand, { interval: '1s' })).out).toMatch(
      /^(?!.*Notes).* is [01]s behind/s,
    );
    expect(Math.min(...floors(cluster))).toBeGreaterThanOrEqual(50);
    expect(cluster.leader.metrics().raft_archive_delay_seconds).toBeLessThan(3);
    await stop();
    expect(archiver.files('.backup')).toHaveLength(1);
    expect(await archiver.itemsAt()).toEqual(items(50));
  }));

it('the hold expires, and the archive then reports a gap and refuses its dates', () =>
  withArchiver(
    async ({ api, cluster, archiver }) => {
      await (await archiver.start())();
      await putAll(api, items(30));
      const within = archiver.now;
      await cluster.sleep(HOLD_MS + 2000);
      expect(Math.min(...floors(cluster))).toBeGreaterThanOrEqual(30);
      await (await archiver.start())();
      expect(archiver.warnings).toEqual([expect.stringMatching(/has a gap from .* fell behind/)]);
      expect(await archiver.ranges()).toMatchObject([{ gap: null }, { gap: 'fell-behind' }]);
      await expect(archiver.itemsAt(within)).rejects.toThrow(
        /fell behind.* moments are --at \S+ and --at \S+$/,
      );
      expect(await archiver.itemsAt()).toEqual(items(30));
    },
    () => ({
      ...forgetful(),
      raft: { heartbeatIntervalMs: 1000, electionTimeoutMinMs: 4000, electionTimeoutMaxMs: 8000 },
    }),
  ));

it.each([
  ['yields long before the reserve', 1_002_000, true],
  ['lasts while the disk has room', 2_000_000, false],
])('the hold %s', (_, freeBytes, isDropped) => {
  const space = {
    directory: 'x',
    freeBytes,
    reserveBytes: 500_000,
    enoughBytes: 1_000_000,
    nearlyFull: false,
  };
  const measured = (storage = memoryStorage()) => ({
    open: (request) => storage.open(request).finally(() => request.onSpace(space)),
  });
  return withArchiver(
    async ({ api, cluster, archiver }) => {
      await (await archiver.start())();
      await putAll(api, items(50));
      await cluster.settle();
      expect(floors(cluster).map((floor) => floor >= 40)).toEqual([isDropped, isDropped, isDropped]);
    },
    () => ({ ...forgetful(), storage: measured() }),
  );
});

it('it takes a backup after an activation, and once the entries outweigh the last, without a gap', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    const stop = await archiver.start();
    await api.put({ id: 0 });
    const next = shop({ versions: { 2: { migrate: (db) => db.items.put({ id: 'migrated' }) } } });
    await deploy(cluster, next);
    const before = await archiver.moment();
    await cluster.leader.activateVersion(2);
    await cluster.sleep(4000);
    expect(archiver.log).toContain('info The archive takes a backup, because a version was activated.');
    expect(await archiver.itemsAt(before)).toEqual([{ id: 0 }]);
    const [{ spans }] = await archiver
      .catalogue()
      .then((one) => Promise.all(one.series.map((series) => one.survey(series))));
    expect(await archiver.itemsAt(spans.at(-1).last.date)).toEqual([{ id: 0 }, { id: 'migrated' }]);
    useSmallFiles();
    await putAll(next.bind(cluster.leader), items(60));
    await cluster.sleep(4000);
    await stop();
    expect(archiver.log).toContain(
      'info The archive takes a backup, because the entries outweigh the last one.',
    );
    expect(await archiver.contents()).toMatchObject({ clusters: [{ backups: 3, ranges: [{}] }], damage: [] });
  }));

it('a daily backup needs a write', () =>
  withArchiver(async ({ api, archiver }) => {
    await (await archiver.start())();
    archiver.wallOffsetMs = 86_400_000;
    await (await archiver.start())();
    expect(archiver.files('.backup')).toHaveLength(1);
    await api.put({ id: 1 });
    await (await archiver.start())();
    expect(archiver.log).toContain('info The archive takes a backup, because the last one is a day old.');
  }));

async function threeSeries({ api, cluster, archiver }, keepMs) {
  useSmallFiles();
  const stop = await archiver.start({ keepMs });
  const dates = [await archiver.moment()];
  for (const by of [1, 2, 3]) {
    await putAll(api, items(40, { by }));
    dates.push(await archiver.moment());
    await cluster.sleep(8000);
  }
  return { stop, dates };
}

it('every moment within the period stays, and so does the backup before it', () =>
  withArchiver(async (world) => {
    const { stop, dates } = await threeSeries(world, 20_000);
    const { archiver, cluster } = world;
    await expect(archiver.itemsAt(dates[0])).rejects.toThrow('begins later');
    expect(await archiver.itemsAt(archiver.now - 20_000)).toEqual(items(40, { by: 1 }));
    await cluster.sleep(25_000);
    await stop();
    expect(archiver.files('.backup')).toHaveLength(1);
    expect(await archiver.itemsAt()).toEqual(items(40, { by: 3 }));
    expect((await archiver.contents()).damage).toEqual([]);
  }));

it('a damaged backup lets no older file go', () =>
  withArchiver(async (world) => {
    const { archiver, cluster } = world;
    const { stop, dates } = await threeSeries(world, 40_000);
    for (const name of archiver.files('.backup').slice(1))
      writeFileSync(`${archiver.folder}/${name}`, 'x', { flag: 'a' });
    await cluster.sleep(45_000);
    await stop();
    expect(archiver.warnings[0]).toMatch(/keeps older files, because .* is damaged/);
    expect(await archiver.itemsAt(dates[0])).toEqual([]);
  }));

it.each([
  ['forward', 365 * 86_400_000],
  ['back', -3_600_000],
])('a jump of the clock %s is reported, begins a range, and deletes nothing', (direction, byMs) =>
  withArchiver(async (world) => {
    const { archiver, api } = world;
    const { stop, dates } = await threeSeries(world, 600_000);
    const files = archiver.files();
    archiver.wallOffsetMs = byMs;
    await api.put({ id: 0, by: 4 });
    const after = await archiver.moment();
    await stop();
    await (await archiver.start({ keepMs: 600_000 }))();
    expect(archiver.warnings).toEqual([expect.stringContaining(`The clock has jumped ${direction}`)]);
    expect(archiver.files()).toEqual(expect.arrayContaining(files));
    expect(await archiver.ranges()).toMatchObject([{ gap: null }, { gap: 'clock-jumped' }]);
    expect(await archiver.itemsAt(dates[2])).toEqual(items(40, { by: 2 }));
    expect((await archiver.itemsAt(after))[0]).toEqual({ id: 0, by: 4 });
    expect((await archiver.itemsAt())[0]).toEqual({ id: 0, by: 4 });
  }),
);

it('a step of the clock by a second is no jump', () =>
  withArchiver(async ({ api, archiver }) => {
    const stop = await archiver.start();
    archiver.wallOffsetMs = -1000;
    await api.put({ id: 0 });
    await stop();
    expect(archiver.warnings).toEqual([]);
    expect(await archiver.ranges()).toHaveLength(1);
  }));

it('it follows a new cluster, keeps the former one, and then needs a cluster id', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    const former = cluster.leader.status().clusterId;
    const stop = await archiver.start({ keepMs: 1000, clusterId: former });
    await api.put({ id: 'former' });
    await archiver.moment();
    await cluster.close();
    await cluster.bootstrap(['a', 'b', 'c'], () => ({ ...served, stateMachine: definition.create() }));
    await definition.bind(cluster.leader).put({ id: 'new' });
    await cluster.sleep(15_000);
    await stop();
    await expect(archiver.itemsAt()).rejects.toThrow(
      new RegExp(`several clusters.*--cluster-id: ${former} \\(.*, \\w{16} \\(`),
    );
    expect(await archiver.itemsAt(undefined, former)).toEqual([{ id: 'former' }]);
    expect(await archiver.itemsAt(undefined, cluster.leader.status().clusterId)).toEqual([{ id: 'new' }]);
    await expect(archiver.run({ clusterId: former }).ended).rejects.toMatchObject({
      reason: 'wrong-cluster',
    });
  }));

it('a full disk and an outage are retried, and leave no gap and no further files', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    const stop = await archiver.start();
    archiver.isFull = true;
    await putAll(api, items(30));
    await cluster.sleep(10_000);
    expect(archiver.warnings).toEqual([
      expect.stringMatching(/cannot record a moment, and will try again: ENOSPC/),
    ]);
    expect(archiver.files()).toHaveLength(2);
    expect(cluster.leader.status().archives[0].behindMs).toBeGreaterThan(10_000);
    const heal = cluster.partition(cluster.nodes.slice(0, 1));
    const healToo = cluster.partition(cluster.nodes.slice(1, 2));
    archiver.isFull = false;
    await cluster.sleep(30_000);
    heal();
    healToo();
    await cluster.sleep(15_000);
    await stop();
    expect(archiver.log.at(-1)).toBe('info The archive is up to date again.');
    expect(await archiver.contents()).toMatchObject({ clusters: [{ backups: 1, ranges: [{}] }], damage: [] });
    expect(await archiver.itemsAt()).toEqual(items(30));
  }));

it('a second archive waits, and takes over', () =>
  withArchiver(async ({ api, archiver }) => {
    const [stopFirst, stopSecond] = [await archiver.start(), await archiver.start()];
    expect(archiver.warnings).toEqual([expect.stringContaining('so this one waits')]);
    await stopFirst();
    await api.put({ id: 1 });
    await archiver.moment();
    await stopSecond();
    expect(await archiver.itemsAt()).toEqual([{ id: 1 }]);
  }));

it('a folder with other contents is refused, but a new volume is not', () =>
  withArchiver(async ({ archiver, cluster }) => {
    for (const name of ['lost+found', '.snapshots']) mkdirSync(`${archiver.folder}/${name}`);
    await (await archiver.start())();
    expect(await archiver.ranges()).toHaveLength(1);
    const other = new Archiver(cluster);
    writeFileSync(`${other.folder}/package.json`, '{}');
    await expect(other.run().ended).rejects.toThrow('holds package.json, and is no archive');
  }));

it('a state machine without snapshots is refused', () =>
  withArchiver(
    ({ archiver }) => expect(archiver.run().ended).rejects.toMatchObject({ reason: 'no-snapshot-method' }),
    () => ({ stateMachine: { apply: () => 0, query: () => 0 } }),
  ));

it('the name of its folder is durable before the first moment', () =>
  withArchiver(async ({ archiver }) => {
    const synced = vi.spyOn(archiver.disk, 'syncDirectory');
    await (await archiver.start())();
    expect(synced.mock.calls[0]).toEqual([dirname(archiver.folder)]);
  }));

it('a deletion that is interrupted at any file shows no damage, and is completed later', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    useSmallFiles();
    let stop = await archiver.start();
    for (let round = 0; round < 8; round += 1)
      await putAll(api, items(12, { round })).then(() => archiver.moment());
    await stop();
    const { remove } = archiver.disk;
    const seen = [];
    archiver.disk.remove = async (path) => {
      await remove(path);
      seen.push((await archiver.contents()).damage);
      if (seen.length === 1) throw new Error('interrupted');
    };
    stop = await archiver.start({ keepMs: 1 });
    await cluster.sleep(5000);
    await stop();
    expect(seen.length).toBeGreaterThan(3);
    expect(seen.flat()).toEqual([]);
    expect([archiver.files('.expired').length, archiver.files('.backup').length]).toEqual([0, 1]);
  }));

it('a stopped archive repeats a last round that has failed', () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    const stop = await archiver.start();
    archiver.isFull = true;
    await api.put({ id: 'last' });
    const stopped = stop();
    await cluster.sleep(500);
    archiver.isFull = false;
    await stopped;
    expect(await archiver.itemsAt()).toEqual([{ id: 'last' }]);
  }));

it('its folder may be in one that it cannot read', () =>
  withArchiver(async ({ api, archiver }) => {
    archiver.disk.syncDirectory = async (path) => {
      if (path !== archiver.folder) throw Object.assign(new Error('permission denied'), { code: 'EACCES' });
    };
    const stop = await archiver.start();
    await putAll(api, items(3));
    await archiver.moment();
    await stop();
    expect(await archiver.itemsAt()).toEqual(items(3));
  }));

it("a member notices another term at its log's floor", () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    for (let id = 0; new Set(floors(cluster)).size > 1 || floors(cluster)[0] < 5; id += 1) {
      await api.put({ id });
      await cluster.sleep(200);
    }
    await api.put({ id: 'last' });
    const { floorIndex: index, term, clusterId } = cluster.leader.status();
    const servers = archiver.servers();
    const report = { id: 'a', folder: 'a', from: null, behindMs: 0 };
    const readAfter = async (after) => {
      const request = { after, to: index + 1, clusterId, report };
      const batch = await new LogSource(servers).read('default', request, new AbortController().signal);
      return typeof batch === 'string' ? batch : 'entries';
    };
    expect(await readAfter({ index, term })).toBe('entries');
    expect(await readAfter({ index, term: term + 1 })).toBe('replaced');
    servers.close();
  }));
