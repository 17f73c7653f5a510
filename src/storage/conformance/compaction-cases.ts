import { rejects } from 'node:assert/strict';
import { EntriesGone } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { commands, contentOf, hardStateWithTerm, positionAt, sameEntries, Writer } from './requests.ts';

/**
 * Conformance cases for log compaction, in which a snapshot replaces the entries up to the compaction point.
 */
export function compactionCases(it: InPlace): void {
  it('drops entries up to the compaction point and keeps appending after it', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    await writer.write({ ...hardStateWithTerm(2), entries: [...commands(1, 4, 1), ...commands(5, 8, 2)] });
    await writer.write({ floor: positionAt(6, 2) });
    await rejects(writer.log.read({ from: 6, to: 7, bytesMax: 100 }), EntriesGone);
    await writer.write({ entries: commands(9, 10, 2) });

    const reopened = new Writer(await (await context.reopen()).openLog('a'));
    sameData(reopened.log.recovered.floor, positionAt(6, 2));
    sameData(reopened.log.recovered.runs, [{ term: 2, firstIndex: 7 }]);
    sameEntries(await contentOf(reopened.log, 10), commands(7, 10, 2));
    await reopened.write({ floor: positionAt(10, 2) });
    await reopened.write({ ...hardStateWithTerm(3), entries: commands(11, 11, 3) });
    const third = await (await context.reopen()).openLog('a');
    sameData(third.recovered.runs, [{ term: 3, firstIndex: 11 }]);
    sameEntries(await contentOf(third, 11), commands(11, 11, 3));
  });

  it('rejects reads of concurrently compacted entries with EntriesGone and stays usable', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    await writer.write(hardStateWithTerm(1));
    let from = 1;
    for (let last = 20; last <= 80; last += 20) {
      for (let index = last - 19; index <= last; index += 1) {
        await writer.write({ entries: commands(index, index, 1) });
      }
      const compacted = writer.write({ floor: positionAt(last - 5, 1) });
      const reads = Array.from({ length: 20 }, async (_, step) => {
        for (let turn = 0; turn < step; turn += 1) await Promise.resolve();
        const range = { from: from + step, to: last, bytesMax: 1e6 };
        try {
          const found = await writer.log.read(range);
          sameEntries(found, commands(range.from, found.at(-1)?.index ?? 0, 1));
        } catch (error) {
          if (!(error instanceof EntriesGone)) throw error;
        }
      });
      await Promise.all([compacted, ...reads]);
      await rejects(writer.log.read({ from: last - 5, to: last, bytesMax: 100 }), EntriesGone);
      sameEntries(
        await writer.log.read({ from: last - 4, to: last, bytesMax: 1e6 }),
        commands(last - 4, last, 1),
      );
      from = last - 4;
    }
  });

  for (const [what, floor] of [
    ['lies beyond the end of the log', positionAt(20, 3)],
    ['has a different term than the entry at its index', positionAt(5, 3)],
  ] as const) {
    it(`discards the whole log when the compaction point ${what}`, async (context) => {
      const writer = new Writer(await (await context.open()).openLog('a'));
      await writer.write({ ...hardStateWithTerm(3), entries: commands(1, 9, 1) });
      await writer.write({ floor });
      await writer.write({ entries: commands(floor.index + 1, floor.index + 2, 3) });
      const log = await (await context.reopen()).openLog('a');
      sameData(log.recovered.floor, floor);
      sameValue('`recovered.lastIndex`', log.recovered.lastIndex, floor.index + 2);
      sameEntries(await contentOf(log, floor.index + 2), commands(floor.index + 1, floor.index + 2, 3));
    });
  }

  it('keeps its last index when compaction removes every entry', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
    await writer.write({ floor: positionAt(3, 1) });
    const first = (await (await context.reopen()).openLog('a')).recovered;
    sameData([first.lastIndex, first.runs], [3, []]);
    const reopened = new Writer(await (await context.reopen()).openLog('a'));
    await reopened.write({ entries: commands(4, 4, 1) });
    sameEntries(await contentOf(await (await context.reopen()).openLog('a'), 4), commands(4, 4, 1));
  });
}
