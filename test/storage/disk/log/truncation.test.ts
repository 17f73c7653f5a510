import { expect, it } from 'vitest';
import type { GroupLog } from '../../../../src/storage/disk/log/group-log.ts';
import { LiveBlocks } from '../../../../src/storage/disk/log/live-blocks.ts';
import { TermRuns } from '../../../../src/storage/disk/log/term-runs.ts';
import { commandEntry, configurationOf, firstWrite } from '../../../support/entries.ts';
import { block, text } from '../backends/one-shard.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';

it('a truncation at the first entry of a term removes that term', () => {
  const terms = new TermRuns({ index: 0, term: 0 });
  terms.appendRun(1, 1, 2);
  terms.appendRun(3, 3, 4);
  terms.cutFrom(3);
  expect([terms.lastIndex, terms.lastTerm]).toEqual([2, 1]);
});

it('a truncation at the first entry of a block releases that block', () => {
  const blocks = new LiveBlocks();
  for (const number of [1, 2]) blocks.add(block('a', number, text(10)));
  blocks.cutFrom(2);
  expect(Array.from(blocks.held(), (piece) => piece.block.header.number)).toEqual([1]);
});

it('a truncation forgets the known terms of the lost entries that it removes', () => {
  const blocks = new LiveBlocks();
  for (const index of [2, 5]) blocks.notePosition({ index, term: 1 });
  blocks.cutFrom(5);
  expect([2, 5].map((index) => blocks.knownTermAt(index))).toEqual([1, null]);
});

it('a log that is truncated down to its compaction point ends in the term of that point', async () => {
  const instance = await storageOn(new MemoryDisk()).open({ id: 'n1' });
  const log = (await instance.openLog('a')) as GroupLog;
  await log.write(
    firstWrite(
      4,
      [1, 2].map((index) => commandEntry(index, 4, text(10))),
    ),
  );
  const floor = { index: 1, term: 4, configuration: configurationOf([]) };
  await log.write({ writeId: { boot: 1, sequence: 2 }, entries: [], floor });
  await log.write({ writeId: { boot: 1, sequence: 3 }, entries: [], cutFrom: 2 });
  expect(log.end).toMatchObject({ index: 1, term: 4 });
  await instance.close();
});
