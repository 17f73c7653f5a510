import { describe, expect, it } from 'vitest';
import type { OpenDatabase } from '../../../../src/platform/database.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import type { StorageIdentity, StorageInstance } from '../../../../src/storage/contract.ts';
import { StorageRefused } from '../../../../src/storage/errors.ts';
import { fileStorage, type Storage, type StoragePlatform } from '../../../../src/storage/index.ts';
import { type BackendName, crashAtEveryEvent, Machine } from '../machine.ts';
import { areEmpty, fill } from './filled-storage.ts';

const QUARANTINED = ['floor-a', 'identity', 'mark', 'shard-0', 'snapshots-a'];

/**
 * Fills a storage with a vote, entries, a compaction point, a snapshot and a cluster id, then deletes both
 * hard-state files.
 */
async function fillAndLose(storage: Storage, disk: Disk): Promise<StorageIdentity> {
  const identity = await fill(storage, ['a']);
  for (const name of ['hard-state-1', 'hard-state-2']) await disk.remove(`/data/${name}`);
  await disk.syncDirectory('/data');
  return identity;
}

describe.each(['files', 'level'] as const)(
  'a crash while a storage of the %s backend is being quarantined',
  (backend: BackendName) => {
    it('leaves either the damaged storage, which still cannot be opened, or a new empty one with all old data in quarantine', async () => {
      const seen = new Map<string, number>();
      await crashAtEveryEvent(async (events) => {
        const machine = new Machine({ seed: 2000 + events, backend });
        const power = events % 3 > 0;
        let old: StorageIdentity | undefined;
        await machine.runProcess(
          async (storage, disk) => {
            old = await fillAndLose(storage, disk);
          },
          { power: true },
        );
        let reported: StorageIdentity | undefined;
        const remember = async (storage: Storage, putAside: boolean): Promise<void> => {
          const { identity } = await storage.open({ id: 'n1', ...(putAside ? { putAside } : {}) });
          if (reported !== undefined && reported.incarnation !== identity.incarnation)
            throw new Error('a third incarnation appeared');
          reported = identity;
        };
        const ended = await machine.runProcess((storage) => remember(storage, true), { events, power });
        // Open without `putAside`: the quarantine is either completed, or the storage is refused as before.
        let refused = false;
        await machine.runProcess(
          async (storage) => {
            await remember(storage, false).catch((error: unknown) => {
              if (!(error instanceof StorageRefused) || error.lostPromises === null) throw error;
              refused = true;
            });
          },
          { power },
        );
        if (refused && reported !== undefined)
          throw new Error('the old incarnation came back after the new one was reported');
        seen.set(refused ? 'old' : 'new', (seen.get(refused ? 'old' : 'new') ?? 0) + 1);
        await machine.runProcess(
          async (storage, disk) => {
            const instance = await storage.open({ id: 'n1', putAside: true });
            const { incarnation, clusterId, putAside: quarantine } = instance.identity;
            if (incarnation === old?.incarnation) throw new Error('the old incarnation was opened');
            if (reported !== undefined && reported.incarnation !== incarnation)
              throw new Error('a third incarnation appeared');
            if (clusterId !== old?.clusterId) throw new Error(`the cluster id changed to ${clusterId}`);
            if (!(await areEmpty(instance, ['a']))) throw new Error('the new storage is not empty');
            const folder = quarantine?.directory ?? '';
            const kept = await disk.list(folder);
            if (JSON.stringify(kept) !== JSON.stringify(QUARANTINED))
              throw new Error(`the quarantine folder contains ${kept.join()}`);
            const blocks =
              backend === 'level'
                ? machine.recordsIn(`${folder}/shard-0`)
                : (await disk.list(`${folder}/shard-0`)).length;
            if (blocks === 0) throw new Error('the quarantined blocks are gone');
          },
          { power },
        );
        return ended;
      });
      expect(seen.get('old')).toBeGreaterThan(2);
      expect(seen.get('new')).toBeGreaterThan(10);
    });
  },
);

/** Returns a database factory whose databases fail to open until the shard has been quarantined. */
function broken({ openDatabase, disk }: StoragePlatform): OpenDatabase {
  return (directory) => {
    const database = openDatabase(directory);
    const open = async (): Promise<void> => {
      const isMoved = (await disk.list('/data/damaged-1').catch((): string[] => [])).includes('shard-0');
      if (!isMoved)
        throw Object.assign(new Error('Corruption: no such manifest'), { code: 'LEVEL_CORRUPTION' });
      await database.open();
    };
    return new Proxy(database, {
      get: (target, name) => {
        const value: unknown = name === 'open' ? open : Reflect.get(target, name, target);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  };
}

describe('a crash while an unopenable LevelDB is being quarantined', () => {
  it('still lets the next open report the end of every log as lost, even if the unopenable database was the only evidence of that loss', async () => {
    const groups = ['a', 'b'];
    const seen = new Map<string, number>();
    await crashAtEveryEvent(async (events) => {
      const machine = new Machine({ seed: 3000 + events, backend: 'level' });
      const power = events % 3 > 0;
      await machine.runProcess(
        async (storage, disk) => {
          await fillTwo(storage);
          await disk.remove('/data/mark');
          await disk.syncDirectory('/data');
        },
        { power: true },
      );
      const open = (platform: StoragePlatform): Promise<StorageInstance> =>
        fileStorage({
          directory: '/data',
          backend: 'level',
          platform: { ...platform, openDatabase: broken(platform) },
        }).open({
          id: 'n1',
        });
      const ended = await machine.runProcess(
        async (_storage, _disk, platform) => {
          const instance = await open(platform);
          const [log] = [await instance.openLog('a'), await instance.openLog('b')];
          const hardState = { term: 6, votedFor: null, missing: { term: 5, index: null } };
          await log.write({
            writeId: { boot: 2, sequence: 1 },
            hardState,
            entries: [{ kind: 'noop', index: 1, term: 6 }],
          });
        },
        { events, power },
      );
      await machine.runProcess(
        async (_storage, _disk, platform) => {
          const instance = await open(platform);
          for (const group of groups) {
            const { recovered } = await instance.openLog(group);
            const { damage, hardState } = recovered;
            const outcome =
              damage?.end === null ? 'damage' : hardState.missing !== undefined ? 'remembered' : 'nothing';
            if (outcome === 'nothing') throw new Error(`${group} is reported as undamaged`);
            seen.set(`${group} ${outcome}`, (seen.get(`${group} ${outcome}`) ?? 0) + 1);
          }
        },
        { power },
      );
      return ended;
    });
    expect([...seen.keys()].sort()).toEqual(['a damage', 'a remembered', 'b damage']);
  });
});

/** Writes two logs: one with entries, and one with only a hard state. */
async function fillTwo(storage: Storage): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const writeId = { boot: 1, sequence: 1 };
  for (const group of ['a', 'b']) {
    const log = await instance.openLog(group);
    await log.write({ writeId, hardState: { term: 5, votedFor: null }, entries: [] });
    if (group === 'b') continue;
    const payload = Buffer.alloc(100, 7);
    for (let index = 1; index <= 3; index += 1) {
      await log.write({ writeId, entries: [{ kind: 'command', index, term: 5, payload }] });
    }
  }
  await instance.close();
}
