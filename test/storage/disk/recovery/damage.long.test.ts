import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import { StorageFailed } from '../../../../src/storage/errors.ts';
import type { StorageInstance } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';
import { type Change, ExpectedLog, outcomesOf } from './expected-log.ts';

const groups = ['orders', 'users'];
const configuration = configurationOf([{ id: 'n1', incarnation: '0123456789abcdef', address: 'a:1' }]);

const command = (index: number, term: number): Entry =>
  commandEntry(index, term, Buffer.from(`entry ${index} of term ${term}`));

/**
 * Performs writes that use every part of the on-disk format, and calls `acknowledged` as each becomes
 * durable.
 */
async function writeSample(instance: StorageInstance, acknowledged: () => void): Promise<ExpectedLog[]> {
  const models = groups.map((group) => new ExpectedLog(group));
  for (const model of models) {
    const log = await instance.openLog(model.group);
    const write = async (change: Change): Promise<void> => {
      await model.write(log, change);
      acknowledged();
    };
    await write({ hardState: { term: 1, votedFor: null }, entries: [command(1, 1), command(2, 1)] });
    await write({ entries: [{ kind: 'noop', index: 3, term: 1 }] });
    await write({
      hardState: { term: 2, votedFor: { id: 'n2', incarnation: '0123456789abcdef' } },
      cutFrom: 3,
      entries: [{ kind: 'configuration', index: 3, term: 2, clusterId: '00000000000000ff', configuration }],
    });
    await write({ entries: [command(4, 2), command(5, 2)] });
    await write({ entries: [], floor: { index: 2, term: 1, configuration } });
  }
  return models;
}

async function written(): Promise<{ disk: MemoryDisk; models: ExpectedLog[] }> {
  const disk = new MemoryDisk();
  const instance = await storageOn(disk).open({ id: 'n1' });
  const models = await writeSample(instance, () => {});
  await instance.close();
  return { disk, models };
}

const bytesOf = (disk: MemoryDisk): string[] =>
  [...disk.files].map(([path, bytes]) => `${path} ${bytes.toString('hex')}`);

describe('a stopped storage with one corruption', () => {
  it('opens with the exact data, reports what is missing, or is refused, whichever byte is flipped', async () => {
    const { disk, models } = await written();
    const tally = new Map<string, number>();
    for (const [path, bytes] of disk.files) {
      for (let at = 0; at < bytes.length; at += 1) {
        const copy = new MemoryDisk(disk);
        copy.files.get(path)?.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);
        const kind = path.includes('shard') ? 'blocks' : (path.split('/')[2] ?? path);
        for (const outcome of await outcomesOf(copy, models, `${path} byte ${at}`)) {
          tally.set(`${kind} ${outcome}`, (tally.get(`${kind} ${outcome}`) ?? 0) + 1);
        }
      }
    }
    console.log(Object.fromEntries(tally));
    expect([...tally.keys()].sort()).toEqual([
      'blocks exact',
      'blocks holes',
      'blocks tail-lost',
      'floor-orders damaged',
      'floor-users damaged',
      'hard-state-1 exact',
      'hard-state-2 exact',
      'identity damaged',
      'mark exact',
    ]);
    expect(tally.get('blocks holes')).toBeGreaterThan(200);
    expect(tally.get('blocks tail-lost')).toBeGreaterThan(200);
  });

  it('is fully restored by passing `repair` the entries that were lost to a flipped byte in a log block', async () => {
    const { disk, models } = await written();
    let repaired = 0;
    for (const [path, bytes] of disk.files) {
      if (!path.includes('shard')) continue;
      for (let at = 0; at < bytes.length; at += 7) {
        const copy = new MemoryDisk(disk);
        copy.files.get(path)?.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);
        const outcomes = await outcomesOf(copy, models, `byte ${at}`);
        if (!outcomes.includes('holes') || outcomes.includes('tail-lost')) continue;
        const instance = await storageOn(copy).open({ id: 'n1' });
        for (const model of models) await model.repair(await instance.openLog(model.group), 1);
        await instance.close();
        expect(await outcomesOf(copy, models, `byte ${at}, repaired`)).toEqual(models.map(() => 'exact'));
        repaired += 1;
      }
    }
    expect(repaired).toBeGreaterThan(40);
  });

  it('opens with the exact data, reports the end of the log as lost, or is refused when one file is emptied, zeroed or deleted', async () => {
    const { disk, models } = await written();
    for (const [path, bytes] of disk.files) {
      for (const [what, now] of [
        ['emptied', Buffer.alloc(0)],
        ['zeroed', Buffer.alloc(bytes.length)],
        ['gone', null],
      ] as const) {
        const copy = new MemoryDisk(disk);
        if (now === null) copy.files.delete(path);
        else copy.files.set(path, now);
        const outcomes = await outcomesOf(copy, models, `${path} ${what}`);
        const isRedundant = path.includes('hard-state') || path.includes('/mark');
        const expected = isRedundant ? 'exact' : path.includes('shard') ? 'tail-lost' : 'damaged';
        expect(outcomes, `${path} ${what}`).toEqual([expected, expected]);
      }
    }
  });

  it('reports the storage shard, block number and entry indexes of a corrupt block', async () => {
    const { disk } = await written();
    const path = [...disk.files.keys()].find((name) => name.includes('shard')) ?? '';
    const bytes = disk.files.get(path) ?? Buffer.alloc(0);
    bytes.writeUInt8(0, bytes.indexOf('00000000000000ff'));
    const instance = await storageOn(disk).open({ id: 'n1' });
    const { damage } = (await instance.openLog('orders')).recovered;
    await instance.close();
    expect(damage).toEqual({
      holes: [{ from: 3, to: 3, anchor: { index: 3, term: 2 } }],
      end: { index: 5, term: 2 },
      report:
        'shard 0, group orders: missing or corrupt in the middle of the log: entries 3 to 3 (block 3). ' +
        'The log continues to index 5',
    });
  });

  it('is refused if both hard-state files are lost, because a vote is never guessed', async () => {
    for (const change of ['deleted', 'flipped'] as const) {
      const { disk } = await written();
      for (const name of ['hard-state-1', 'hard-state-2']) {
        if (change === 'deleted') disk.files.delete(`/data/${name}`);
        else disk.files.get(`/data/${name}`)?.writeUInt8(0, 20);
      }
      await expect(storageOn(disk).open({ id: 'n1' })).rejects.toThrow(
        /(hard.state|vote).*replace this replica/s,
      );
    }
  });

  it('is left unchanged and unlocked when it is refused', async () => {
    const { disk } = await written();
    disk.files.delete('/data/hard-state-1');
    disk.files.delete('/data/hard-state-2');
    const before = bytesOf(disk);
    for (let attempt = 0; attempt < 2; attempt += 1) {
      await expect(storageOn(disk).open({ id: 'n1' })).rejects.toMatchObject({ reason: 'damaged' });
    }
    expect(bytesOf(disk)).toEqual(before);
  });
});

describe('a foreign or locked storage directory', () => {
  it('is refused when it belongs to another replica or cluster', async () => {
    const { disk } = await written();
    await expect(storageOn(disk).open({ id: 'n2' })).rejects.toMatchObject({ reason: 'other-replica' });
    const instance = await storageOn(disk).open({ id: 'n1' });
    await instance.adoptCluster('00000000000000aa');
    await instance.close();
    const other = storageOn(disk).open({ id: 'n1', clusterId: '00000000000000bb' });
    await expect(other).rejects.toMatchObject({
      reason: 'other-cluster',
      message: expect.stringContaining('00000000000000aa'),
    });
    const same = await storageOn(disk).open({ id: 'n1', clusterId: '00000000000000aa' });
    await same.close();
  });

  it('ignores blocks copied from another storage, and reports the ends of its own logs as lost', async () => {
    const [mine, theirs] = [await written(), await written()];
    for (const [path, bytes] of theirs.disk.files)
      if (path.includes('shard')) mine.disk.files.set(path, bytes);
    expect(await outcomesOf(mine.disk, mine.models, 'mixed')).toEqual(['tail-lost', 'tail-lost']);
  });

  it('is refused while another instance holds it', async () => {
    const { disk } = await written();
    const holder = await storageOn(disk).open({ id: 'n1' });
    await expect(storageOn(disk).open({ id: 'n1' })).rejects.toMatchObject({ reason: 'in-use' });
    await holder.close();
    await (await storageOn(disk).open({ id: 'n1' })).close();
  });
});

describe('a single disk error', () => {
  it.each(['EIO', 'ENOSPC'])(
    '(%s) at any write or sync makes the storage instance fail, and loses no acknowledged write',
    async (code) => {
      const healthy = new MemoryDisk();
      const expected = await (async () => {
        const instance = await storageOn(healthy).open({ id: 'n1' });
        await writeSample(instance, () => {});
        await instance.close();
        return healthy.changes;
      })();
      let failed = 0;
      for (let at = 1; at <= expected; at += 1) {
        const disk = new MemoryDisk();
        disk.failAt(at, code);
        let acknowledged = 0;
        try {
          const instance = await storageOn(disk).open({ id: 'n1' });
          try {
            await writeSample(instance, () => {
              acknowledged += 1;
            });
          } catch (error) {
            expect(error).toBeInstanceOf(StorageFailed);
            failed += 1;
            const late = instance.openLog('late');
            await expect(late).rejects.toBeInstanceOf(StorageFailed);
          } finally {
            await instance.close();
          }
        } catch (error) {
          expect(error).toMatchObject({ reason: 'not-writable' });
        }
        const instance = await storageOn(disk).open({ id: 'n1' });
        const { lastIndex, damage } = (await instance.openLog('orders')).recovered;
        await instance.close();
        const ends = [0, 2, 3, 3, 5, 5];
        expect(damage, `change ${at}`).toBeNull();
        expect(lastIndex, `change ${at}`).toBeGreaterThanOrEqual(ends[Math.min(acknowledged, 5)] ?? 0);
      }
      expect(failed).toBeGreaterThan(20);
    },
  );
});
