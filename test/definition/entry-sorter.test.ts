import { expect, it } from 'vitest';
import { EntrySorter } from '../../src/definition/tables/entry-sorter.ts';

it.each([0, 1, 2048, 2049, 15_000])('%i entries come back in order, each with its row', (count) => {
  const entries = Array.from({ length: count }, (_, at) => ({
    entry: String((at * 7919) % 100_003),
    row: `row ${at}`,
    keyLength: at % 1025,
  }));
  const sorter = new EntrySorter();
  for (const entry of entries) sorter.add(entry);
  const taken = Array.from({ length: count + 1 }, () => sorter.take());
  expect(taken).toEqual([...entries.sort((a, b) => (a.entry < b.entry ? -1 : 1)), undefined]);
});
