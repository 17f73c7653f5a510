import { open as openFile, readdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import type { AbstractBatchOptions } from 'abstract-level';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Database } from '../../src/platform/database.ts';
import { nodeOpenDatabase } from '../../src/platform/files/node-database.ts';
import { temporaryFolder } from '../support/folders.ts';

const openDatabase = nodeOpenDatabase();
await openDatabase.load?.();
let directory: string;
const opened: Database[] = [];

async function open(folder = 'shard'): Promise<Database> {
  const database = openDatabase(join(directory, folder));
  await database.open();
  opened.push(database);
  return database;
}

/** The write options that the level backend uses. */
const synced: AbstractBatchOptions<Uint8Array, Uint8Array> & { sync: boolean } = { sync: true };
const key = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes);

beforeEach(() => {
  directory = temporaryFolder();
});
afterEach(async () => {
  for (const database of opened.splice(0)) await database.close();
});

describe('nodeOpenDatabase', () => {
  it('preserves binary keys and values across a reopen, in unsigned byte order', async () => {
    const database = await open();
    const keys = [key(0xff), key(0x61, 0, 2), key(0x61, 0, 1), key(0x80), key(0x61)];
    const puts = keys.map((k) => ({ type: 'put', key: k, value: Uint8Array.from([...k, 0, 255]) }) as const);
    await database.batch(puts, synced);
    await database.close();

    const found: string[] = [];
    for await (const [k, value] of (await open()).iterator()) {
      expect(value).toBeInstanceOf(Uint8Array);
      found.push(`${Buffer.from(k).toString('hex')} ${Buffer.from(value).toString('hex')}`);
    }
    expect(found).toEqual(['61 6100ff', '610001 61000100ff', '610002 61000200ff', '80 8000ff', 'ff ff00ff']);
  });

  it('clears a half-open key range, and returns undefined for a cleared key', async () => {
    const database = await open();
    const puts = [1, 2, 3, 4].map((n) => ({ type: 'put', key: key(n), value: key(n) }) as const);
    await database.batch(puts, synced);
    await database.clear({ gte: key(2), lt: key(4) });
    expect((await database.get(key(1)))?.[0]).toBe(1);
    expect(await database.get(key(2))).toBeUndefined();
    expect((await database.keys().all()).map((k) => k[0])).toEqual([1, 4]);
  });

  it('refuses to open a database that is already open (LEVEL_LOCKED), or a path below a file', async () => {
    const database = await open();
    await expect(openDatabase(join(directory, 'shard')).open()).rejects.toMatchObject({
      code: 'LEVEL_DATABASE_NOT_OPEN',
      cause: { code: 'LEVEL_LOCKED' },
    });
    await database.close();
    await (await open()).close();
    const missing = openDatabase(join(directory, 'shard', 'CURRENT', 'deeper'));
    await expect(missing.open()).rejects.toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' });
  });
});

it('a read of a truncated LevelDB table fails with LEVEL_CORRUPTION instead of crashing the process', async () => {
  const database = await open();
  const large = (n: number) =>
    ({ type: 'put', key: key(0x61, n), value: new Uint8Array(200_000).fill(n) }) as const;
  for (let n = 1; n <= 50; n += 1) await database.batch([large(n)], synced);
  // Reading every value makes LevelDB memory-map all its tables.
  expect(await database.values().all()).toHaveLength(50);
  const folder = join(directory, 'shard');
  for (const name of await readdir(folder))
    if (name.endsWith('.ldb')) await truncate(join(folder, name), 4096);
  await expect(database.get(key(0x61, 10))).rejects.toMatchObject({ code: 'LEVEL_CORRUPTION' });
  await expect(database.clear({ gte: key(0x61), lt: key(0x62) })).rejects.toMatchObject({
    code: 'LEVEL_CORRUPTION',
  });
});

it.each([
  ['darwin', 1],
  ['linux', 0],
])('warns that LevelDB is not durable only on macOS: %s', async (value, count) => {
  const platform = Object.getOwnPropertyDescriptor(process, 'platform') ?? {};
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', platform);
    warn.mockRestore();
  });
  Object.defineProperty(process, 'platform', { value });
  const { load } = nodeOpenDatabase();
  await load?.();
  await load?.();
  expect(warn.mock.calls.map(([, options]) => options)).toEqual(
    Array(count).fill({ type: 'KontikiWarning', code: 'KONTIKI_LEVEL_NOT_DURABLE' }),
  );
});

// Windows cannot open a directory.
it.skipIf(process.platform === 'win32').each([
  ['darwin', synced, 1],
  ['darwin', {}, 0],
  ['linux', synced, 0],
])('on %s, a batch with %j flushes the drive %i times', async (value, options, count) => {
  const database = await open();
  await using handle = await openFile(directory);
  const sync = vi.spyOn(Object.getPrototypeOf(handle), 'sync');
  const platform = Object.getOwnPropertyDescriptor(process, 'platform') ?? {};
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', platform);
    sync.mockRestore();
  });
  Object.defineProperty(process, 'platform', { value });
  await database.batch([{ type: 'put', key: key(1), value: key(2) }], options);
  expect(sync).toHaveResolvedTimes(count);
});
