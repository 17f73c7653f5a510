import { describe, expect, it } from 'vitest';
import { fileStorage, type Storage } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf, firstWrite } from '../../../support/entries.ts';
import { text } from '../backends/one-shard.ts';
import { crashAtEveryEvent, Machine } from '../machine.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';

const writeId = { boot: 1, sequence: 2 };
const vote = { writeId, hardState: { term: 1, votedFor: null }, entries: [] };
const entry = (index: number) => commandEntry(index, 1, text(10));

async function start(storage: Storage): Promise<void> {
  const log = await (await storage.open({ id: 'n1' })).openLog('a');
  expect(log.recovered.damage).toBeNull();
  if (log.recovered.lastIndex === 0) await log.write(firstWrite(1, [entry(1)]));
}

describe.each(['files', 'level'] as const)('a first start with the %s backend', (backend) => {
  it.each([1, 2, 3, 4])('never looks like damage after a crash (seed %i)', async (seed) => {
    const events = await crashAtEveryEvent(async (events) => {
      const machine = new Machine({ seed, backend });
      const isDone = await machine.runProcess(start, { events, power: seed > 1 });
      // The power may also fail after a restart has seen unsynced data.
      await machine.runProcess(start, { events, power: true });
      await machine.runProcess(start, { power: true });
      return isDone;
    });
    expect(events).toBeGreaterThan(10);
  });
});

it('one EINVAL from the opening of LevelDB is no damage', async () => {
  const machine = new Machine({ seed: 1, backend: 'level' });
  await machine.runProcess(start, { power: false });
  const errors = [
    Object.assign(new Error('IO error: 000005.ldb: Invalid argument'), { code: 'LEVEL_IO_ERROR' }),
  ];
  await machine.runProcess(
    async (_, __, platform) => {
      const openDatabase = (directory: string) => {
        const database = platform.openDatabase(directory);
        const open = database.open.bind(database);
        return Object.assign(database, {
          open: (options?: { passive?: boolean }) =>
            options === undefined && errors.length > 0 ? Promise.reject(errors.pop()) : open(options ?? {}),
        });
      };
      await start(
        fileStorage({ directory: '/data', backend: 'level', platform: { ...platform, openDatabase } }),
      );
    },
    { power: false },
  );
  expect(errors).toEqual([]);
});

describe('a storage that has lost its file `mark`', () => {
  async function damageAfter(lost: RegExp, group: string, { isCompacted = false } = {}) {
    const disk = new MemoryDisk();
    const storage = storageOn(disk, { shards: 4 });
    const before = await storage.open({ id: 'n1' });
    const log = await before.openLog('a');
    await log.write(firstWrite(1, [entry(1)]));
    const floor = { index: 1, term: 1, configuration: configurationOf([]) };
    if (isCompacted) await log.write({ writeId, entries: [], floor });
    await log.write({ writeId, entries: [entry(2)] });
    await (await before.openLog('voted')).write(vote);
    await before.close();
    for (const path of disk.files.keys()) if (lost.test(path)) disk.files.delete(path);
    // An opening creates the file again, which must not hide the loss from the next one.
    await (await storage.open({ id: 'n1' })).close();
    const after = await storage.open({ id: 'n1' });
    const { damage } = (await after.openLog(group)).recovered;
    await after.close();
    return damage;
  }

  it.each([false, true])(
    'and all blocks reports the end of the log as lost (compacted: %s)',
    async (isCompacted) => {
      expect(await damageAfter(/\/mark$|\/shard-/, 'a', { isCompacted })).toMatchObject({ end: null });
    },
  );

  it.each(['a', 'voted'])('but no block opens the log of group %s undamaged', async (group) => {
    expect(await damageAfter(/\/mark$/, group)).toBeNull();
  });
});
