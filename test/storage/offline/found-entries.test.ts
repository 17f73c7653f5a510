import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { fileStorage, type LogStorage } from '../../../src/storage/index.ts';
import { entriesIn } from '../../../src/storage/offline/found-entries.ts';
import { withStoppedDirectory } from '../../../src/storage/offline/stopped-directory.ts';
import { commandEntry } from '../../support/entries.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { platformOn } from './replicas.ts';

const directory = '/data/n1';
const textOf = (index: number): string => `entry ${index} of the log.`;
const commands = (from: number, to: number): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, at) =>
    commandEntry(from + at, 1, Buffer.from(textOf(from + at))),
  );

/**
 * Writes entries 1 to 30 in three blocks, corrupts the middle block, and repairs it with one block per piece.
 */
async function repaired(pieces: readonly (readonly [from: number, to: number])[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await withLog(disk, async (log) => {
    const hardState = { term: 1, votedFor: null };
    await log.write({ writeId: { boot: 1, sequence: 1 }, hardState, entries: commands(1, 10) });
    await log.write({ writeId: { boot: 1, sequence: 2 }, entries: commands(11, 20) });
    await log.write({ writeId: { boot: 1, sequence: 3 }, entries: commands(21, 30) });
  });
  damage(disk, textOf(15));
  await withLog(disk, async (log) => {
    expect(log.recovered.damage?.holes).toMatchObject([{ from: 11, to: 20 }]);
    const missing = { term: 1, index: 30 };
    const hardState = { term: 1, votedFor: null, missing };
    await log.write({ writeId: { boot: 2, sequence: 1 }, hardState, entries: [] });
    for (const [from, to] of pieces) await log.repair(commands(from, to));
    await log.write({
      writeId: { boot: 2, sequence: 2 },
      hardState: { term: 1, votedFor: null },
      entries: [],
    });
  });
  return disk;
}

async function withLog(disk: MemoryDisk, body: (log: LogStorage) => Promise<void>): Promise<void> {
  const instance = await fileStorage({ directory, platform: platformOn(disk) }).open({ id: 'n1' });
  await body(await instance.openLog('orders'));
  await instance.close();
}

/** Flips a bit in the first block that contains `text`. */
function damage(disk: MemoryDisk, text: string): void {
  for (const [path, bytes] of disk.files) {
    const at = path.includes('shard-') ? bytes.indexOf(text) : -1;
    if (at === -1) continue;
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    return;
  }
  throw new Error(`no block has the text ${text}`);
}

/**
 * Returns the log's verdict, and summarizes its entries as ranges such as `1-10 in 1` (block number) or
 * `11-20: reason`.
 */
async function found(
  disk: MemoryDisk,
  from: number,
  to: number,
): Promise<{ verdict: string; ranges: string[] }> {
  const options = { platform: platformOn(disk), scratch: '/scratch' };
  return withStoppedDirectory(directory, options, async (stopped) => {
    if (stopped.identity === null) throw new Error(stopped.damage);
    const ranges: { from: number; to: number; what: string }[] = [];
    for await (const one of entriesIn(stopped, 'orders', { from, to })) {
      const range = one.kind === 'missing' ? one.range : { from: one.entry.index, to: one.entry.index };
      const what = one.kind === 'missing' ? `: ${one.why}` : ` in ${one.block}`;
      if (one.kind === 'entry') expect(one.entry).toEqual(commands(range.from, range.to)[0]);
      const last = ranges.at(-1);
      if (last?.what === what && last.to === range.from - 1) last.to = range.to;
      else ranges.push({ ...range, what });
    }
    const { verdict } = await stopped.classify('orders');
    return { verdict: verdict.kind, ranges: ranges.map((one) => `${one.from}-${one.to}${one.what}`) };
  });
}

describe('listing the entries of a repaired log offline', () => {
  it('yields every entry, because a block that restores lost entries does not truncate the log', async () => {
    const disk = await repaired([[11, 20]]);
    expect(await found(disk, 1, 35)).toEqual({
      verdict: 'clean',
      ranges: ['1-10 in 1', '11-20 in 5', '21-30 in 3', '31-35: the log ends at 30'],
    });
    expect((await found(disk, 5, 12)).ranges).toEqual(['5-10 in 1', '11-12 in 5']);
    expect((await found(disk, 15, 25)).ranges).toEqual(['15-20 in 5', '21-25 in 3']);
    expect((await found(disk, 22, 23)).ranges).toEqual(['22-23 in 3']);
  });

  it('yields every entry if the lost range was restored in several pieces, last piece first', async () => {
    const disk = await repaired([
      [18, 20],
      [11, 17],
    ]);
    const ranges = ['1-10 in 1', '11-17 in 6', '18-20 in 5', '21-30 in 3'];
    expect(await found(disk, 1, 30)).toEqual({ verdict: 'clean', ranges });
  });

  it('yields the entries of the intact blocks, and reports the others as missing, if the log is damaged again after the repair', async () => {
    const disk = await repaired([[11, 20]]);
    damage(disk, textOf(5));
    expect(await found(disk, 1, 30)).toEqual({
      verdict: 'holes',
      ranges: ['1-10: no intact block contains them', '11-20 in 5', '21-30 in 3'],
    });
  });
});
