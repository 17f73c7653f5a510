import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, it } from 'vitest';
import { liveTables } from '../../src/platform/files/leveldb/manifest.ts';
import { isTableUsable as inSteps } from '../../src/platform/files/leveldb/table.ts';
import { verifyTables } from '../../src/platform/files/leveldb/verify-tables.ts';
import { nodeOpenDatabase } from '../../src/platform/files/node-database.ts';
import { Slices } from '../../src/platform/slices.ts';
import { temporaryFolder } from '../support/folders.ts';

const isTableUsable = (...given: Parameters<typeof inSteps>) =>
  new Slices({ now: () => 0, endOfTurn: setImmediate }).complete(inSteps(...given));
const fileIn = (directory: string, pattern: RegExp): string =>
  join(directory, String(readdirSync(directory).find((name) => pattern.test(name))));
const tablesIn = (directory: string) => liveTables(readFileSync(fileIn(directory, /^MANIFEST/)));

/** Writes a database that has one table with many small blocks. */
async function written(compression = false) {
  const directory = temporaryFolder();
  const level = new Level(directory, { compression, blockSize: 1024 });
  for (let n = 100; n < 140; n += 1)
    await level.put(`${'a long key '.repeat(7)}${n}`, `value ${n}`.repeat(12));
  await level.close();
  await level.open();
  await level.close();
  const path = fileIn(directory, /\.ldb$/);
  return { directory, path, bytes: readFileSync(path) };
}

async function valuesIn(directory: string): Promise<string[]> {
  const open = nodeOpenDatabase();
  await open.load?.();
  await using database = open(directory);
  await database.open();
  return (await database.values().all()).map(String);
}

const flipped = (bytes: Buffer, at: number, bit = 0) =>
  Buffer.from(bytes).fill(bytes[at] ^ (1 << bit), at, at + 1);
const corrupt = { cause: { code: 'LEVEL_CORRUPTION' } };

it.each([false, true])(
  "a flipped bit is found anywhere but in the footer's padding (compression: %s)",
  async (compression) => {
    const { directory, bytes } = await written(compression);
    const [table] = tablesIn(directory);
    expect(isTableUsable(bytes, table, 'checksums')).toBe(true);
    expect(isTableUsable(bytes.subarray(0, -1), table, 'key-order')).toBe(false);
    const missed = [...bytes.keys()].filter((at) =>
      isTableUsable(flipped(bytes, at, at % 8), table, 'checksums'),
    );
    expect(missed.filter((at) => at < bytes.length - 42 || at >= bytes.length - 8)).toEqual([]);
  },
);

it("a log's database does not open with a key out of order, but does with a damaged value", async () => {
  const { directory, path, bytes } = await written();
  writeFileSync(path, flipped(bytes, bytes.indexOf('a long key', 2000)));
  await expect(valuesIn(directory)).rejects.toMatchObject(corrupt);
  writeFileSync(path, flipped(bytes, bytes.indexOf('value 120')));
  expect(await valuesIn(directory)).toHaveLength(40);
});

it('the event loop runs between the blocks of one table', async () => {
  let [now, turns] = [0, 0];
  const endOfTurn = (resume: () => void) => {
    turns += 1;
    setImmediate(resume);
  };
  await verifyTables((await written()).directory, 'checksums', { now: () => (now += 10), endOfTurn });
  expect(turns).toBeGreaterThan(3);
});

it('a table that a power cut has left half written is no damage', async () => {
  const { directory, bytes } = await written();
  writeFileSync(join(directory, '000099.ldb'), bytes.fill(0, 0, 4096));
  expect(await valuesIn(directory)).toHaveLength(40);
});

it('a database that has lost CURRENT keeps its tables', async () => {
  const { directory, path, bytes } = await written();
  rmSync(join(directory, 'CURRENT'));
  await expect(valuesIn(directory)).rejects.toMatchObject(corrupt);
  expect(readFileSync(path)).toEqual(bytes);
});

it('a manifest of several pages yields the tables that LevelDB lists', async () => {
  await using level = new Level(temporaryFolder());
  for (let n = 0; n < 12; n += 1) {
    const key = String(n % 5).repeat(5000);
    await level.put(key, '');
    await level.compactRange(key, key);
  }
  const listed = level.getProperty('leveldb.sstables').match(/(?<=^ )\d+:\d+/gm);
  expect(
    tablesIn(level.location)
      .map(({ number, size }) => `${number}:${size}`)
      .sort(),
  ).toEqual(listed.sort());
});
