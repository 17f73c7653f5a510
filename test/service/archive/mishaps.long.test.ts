import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { archiveCommand } from '../../../cli/operate/past/archive.ts';
import { historyCommand } from '../../../cli/operate/past/history.ts';
import { undoCommand } from '../../../cli/operate/past/undo.ts';
import { snapshotPolicy } from '../../../src/index.ts';
import { sizes } from '../../../src/platform/sizes.ts';
import { encodeRecord, HEADER_BYTES, RecordKind } from '../../../src/service/archive/format.ts';
import { contentsOf } from '../../../src/service/archive/ranges.ts';
import { memoryStorage } from '../../../src/storage/memory.ts';
import { served } from '../../cli/operate/cluster/operator.ts';
import { definition, linesOf, withRows } from '../../cli/operate/rows/shop-operator.ts';
import { Archiver } from './archiver.ts';

const DAY_MS = 86_400_000;
const withArchiver = (script, options?) =>
  withRows((world) => script({ ...world, archiver: new Archiver(world.cluster) }), options);

/** The next large row makes the archive take a backup. */
function useSmallFiles() {
  const { archiveFileBytes } = sizes;
  sizes.archiveFileBytes = 3000;
  onTestFinished(() => void Object.assign(sizes, { archiveFileBytes }));
}
const large = { id: 'large', text: 'x'.repeat(5000) };

it("a former cluster keeps its latest moment once the new cluster's first files have expired", () =>
  withArchiver(async ({ api, cluster, archiver }) => {
    useSmallFiles();
    const former = cluster.leader.status().clusterId;
    const stop = await archiver.start({ keepMs: 1000 });
    await api.put({ id: 'former' });
    await archiver.moment();
    await cluster.close();
    await cluster.bootstrap(['a', 'b', 'c'], () => ({ ...served, stateMachine: definition.create() }));
    await cluster.sleep(15_000);
    await definition.bind(cluster.leader).put(large);
    await cluster.sleep(6000);
    await stop();
    expect(archiver.log.join()).toContain('has deleted');
    expect(await archiver.itemsAt(undefined, former)).toEqual([{ id: 'former' }]);
  }));

it('the daily backups go on after a clock that was far ahead has been corrected', () =>
  withArchiver(async ({ api, archiver }) => {
    archiver.wallOffsetMs = 365 * DAY_MS;
    const stop = await archiver.start();
    archiver.wallOffsetMs = 2 * DAY_MS;
    await api.put({ id: 1 });
    await archiver.moment();
    await archiver.moment();
    await stop();
    expect(archiver.files('.backup')).toHaveLength(2);
  }));

it('a stopped archive warns if it cannot record its last moment', () =>
  withArchiver(async ({ api, archiver }) => {
    const stop = await archiver.start();
    archiver.isFull = true;
    await api.put({ id: 1 });
    await stop();
    expect(archiver.warnings.at(-1)).toMatch(/stops without a last moment.*ENOSPC/);
  }));

it('a stopped archive warns if the cluster has no quorum for its last moment', () =>
  withArchiver(async ({ cluster, archiver }) => {
    const stop = await archiver.start();
    for (const node of cluster.nodes) cluster.partition([node]);
    await stop();
    expect(archiver.warnings.at(-1)).toMatch(/stops without a last moment.*no answer/);
  }));

it.each([
  ['3M', true],
  ['3m', false],
  ['3 Min', false],
])('--keep %s could be meant as months: %s', (keep, isRefused) =>
  withArchiver(async ({ operator }) => {
    const { err } = await operator.run(archiveCommand, { folder: '', keep });
    expect(err.includes('--keep')).toBe(isRefused);
  }),
);

it('history --since works after a crash before the first moment of a backup', () =>
  withArchiver(async ({ api, cluster, archiver, operator }) => {
    useSmallFiles();
    const stop = await archiver.start();
    const since = new Date(await archiver.moment()).toISOString();
    await api.put(large);
    await cluster.sleep(4000);
    await stop();
    const path = `${archiver.folder}/${archiver.files('.entries').at(-1)}`;
    truncateSync(path, HEADER_BYTES + readFileSync(path).readUInt32LE(6));
    const handlers = async (date) =>
      linesOf(
        await operator.run(historyCommand, { words: [], backup: archiver.folder, since: date, json: true }),
      );
    expect(await handlers(since)).toHaveLength(1);
    const later = new Date(archiver.now).toISOString();
    expect(
      await operator.run(historyCommand, { words: [], backup: archiver.folder, since: later }),
    ).toMatchObject({ code: 0 });
  }));

it('undo and history give an entry the same date, although two series have it', () =>
  withArchiver(async ({ api, cluster, archiver, operator }) => {
    useSmallFiles();
    const stop = await archiver.start();
    const { rename } = archiver.disk;
    archiver.disk.rename = async (from, to) => {
      await api.put({ id: 1 });
      await cluster.sleep(3000);
      await rename(from, to);
    };
    await api.put(large);
    await cluster.sleep(7000);
    await stop();
    const flags = { backup: archiver.folder, json: true };
    const [{ index, date }] = linesOf(
      await operator.run(historyCommand, { words: ['items', '1'], ...flags }),
    );
    const undo = async () =>
      JSON.parse((await operator.run(undoCommand, { index: String(index), ...flags })).out);
    expect(await undo()).toMatchObject({ date, rows: 1 });
    truncateSync(`${archiver.folder}/${archiver.files('.backup').at(-1)}`, 10);
    expect(await undo()).toMatchObject({ date, rows: 1 });
  }));

it('backups that the members cannot follow with entries are spaced out, and do not pile up', () => {
  const space = {
    directory: 'x',
    freeBytes: 1_000_001,
    reserveBytes: 500_000,
    enoughBytes: 1_000_000,
    nearlyFull: false,
  };
  const measured = (storage = memoryStorage()) => ({
    open: (request) => storage.open(request).finally(() => request.onSpace(space)),
  });
  return withArchiver(
    async ({ api, cluster, archiver }) => {
      const { rename } = archiver.disk;
      archiver.disk.rename = async (from, to) => {
        for (let id = 0; id < 4; id += 1) await api.put({ id, from });
        await rename(from, to);
      };
      const stop = await archiver.start({ keepMs: 1000 });
      await cluster.sleep(40_000);
      expect(archiver.log.filter((line) => line.includes('takes a backup')).length).toBeLessThan(8);
      expect(archiver.files('.backup')).toHaveLength(1);
      archiver.disk.rename = rename;
      await cluster.sleep(70_000);
      await stop();
      expect(await archiver.itemsAt()).toHaveLength(4);
      expect(archiver.files('.backup')).toHaveLength(1);
    },
    () => ({ snapshots: snapshotPolicy({ entries: 2, keepEntries: 0 }), storage: measured() }),
  );
});

it('a read outlasts the deletion of a file that has failed to get a moment', () =>
  withArchiver(async ({ archiver }) => {
    await (await archiver.start())();
    const { clusters } = await archiver.contents();
    const failed = `${archiver.folder}/0000000099-20270110T000000Z.entries`;
    writeFileSync(failed, '');
    const catalogue = await archiver.catalogue();
    rmSync(failed);
    expect((await contentsOf(catalogue)).clusters).toEqual(clusters);
  }));

it.each([
  ['keeps an old series with a further group', ['sql'], true],
  ['deletes an old series with the same groups', [], false],
])('--keep %s', (_, further, isKept) =>
  withArchiver(async ({ archiver }) => {
    await (await archiver.start())();
    const [{ head }] = (await archiver.catalogue()).series[0].files;
    const name = '0000000000-20270110T000000Z';
    const groups = [...head.groups, ...further.map((group) => ({ ...head.groups[0], group }))];
    const older = Buffer.from(JSON.stringify({ ...head, backup: `${name}.backup`, groups }));
    writeFileSync(`${archiver.folder}/${name}.entries`, encodeRecord(0, RecordKind.head, older));
    writeFileSync(`${archiver.folder}/${name}.backup`, '');
    await (await archiver.start({ keepMs: 1000 }))();
    expect(archiver.files('.backup').includes(`${name}.backup`)).toBe(isKept);
  }),
);
