import { expect, it } from 'vitest';
import type { Database } from '../../../../src/platform/database.ts';
import { LevelBackend } from '../../../../src/storage/disk/backends/level.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { block, seed } from './one-shard.ts';

const MIB = 1024 * 1024;

/**
 * A fake database that logs its `clear` and `compactRange` calls, abbreviating keys as group letter and block
 * number.
 */
function recorded(calls: string[]): Database {
  const names = (key: Uint8Array): string =>
    `${String.fromCharCode(key[0] ?? 0)}${Buffer.from(key).readUInt32BE(6)}`;
  return {
    batch: async () => {},
    clear: async ({ gte, lt }: { gte: Uint8Array; lt: Uint8Array }) => {
      calls.push(`clear ${names(gte)}..${names(lt)}`);
    },
    compactRange: async (start: Uint8Array, end: Uint8Array) => {
      calls.push(`compact ${names(start)}..${names(end)}`);
    },
  } as unknown as Database;
}

it.each([
  [4, null],
  [5, 'the database in shard-0 cannot be read, so all of its blocks are missing: EIO: read 000005.ldb'],
])(
  'opening a LevelDB is tried five times on EIO before it is reported as unreadable (%i failures, report: %s)',
  async (failing, unreadable) => {
    let tries = 0;
    const open = async (): Promise<void> => {
      tries += 1;
      if (tries > failing) return;
      const cause = Object.assign(new Error('EIO: read 000005.ldb'), { code: 'EIO' });
      throw Object.assign(new Error('Database failed to open', { cause }), {
        code: 'LEVEL_DATABASE_NOT_OPEN',
      });
    };
    const database = { open, iterator: () => [] } as unknown as Database;
    const platform = { disk: new MemoryDisk(), openDatabase: () => database };
    expect(await new LevelBackend(platform, '/d/shard-0', seed).scan()).toMatchObject({ unreadable });
  },
);

it('the LevelDB backend asks LevelDB to compact the deleted key ranges of all groups once 32 MiB have been written', async () => {
  const calls: string[] = [];
  const backend = new LevelBackend(
    { disk: new MemoryDisk(), openDatabase: () => recorded(calls) },
    '/s',
    seed,
  );
  const large = Buffer.alloc(12 * MIB, 1);
  await backend.append([block('a', 1, large), block('b', 1, large)]);
  await backend.dropBelow('a', 2);
  expect(calls).toEqual(['clear a0..a2']);
  await backend.append([block('b', 2, large)]);
  await backend.dropBelow('b', 3);
  expect(calls.slice(1)).toEqual(['clear b0..b3', 'compact a0..a2', 'compact b0..b3']);
  await backend.dropBelow('b', 4);
  expect(calls.slice(4)).toEqual(['clear b0..b4']);
});
