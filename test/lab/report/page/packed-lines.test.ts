import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { packLines, unpackLines } from '../../../../lab/reports/report/page/packed-lines.ts';

const word = fc.oneof(
  fc.constantFrom('n1', '->', '2x603', 'term=', 'entries=', '007', '1.50', '..', '#', '\u0001', ' '),
  fc.nat().map(String),
  fc.double({ min: 0, max: 1e15, noNaN: true }).map(String),
  fc.string(),
);

it('lines survive packing and unpacking, whatever numbers they contain', async () => {
  const line = fc.array(word, { maxLength: 6 }).map((words) => words.join(''));
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 12 }), (lines) => {
      expect(unpackLines(JSON.parse(JSON.stringify(packLines(lines))))).toEqual(lines);
    }),
  );
});

it('lines that differ only in their numbers are packed with one shared text pattern', () => {
  const { patterns, deltas } = packLines(['n1 writes 1.99 of 2x7', 'n1 writes 1.100 of 2x9']);
  expect(patterns).toEqual([['n1 writes ', '.', ' of ', 'x', '']]);
  expect(deltas).toEqual([
    [
      ...[
        [1, 0],
        [99, 1],
        [2, 0],
        [7, 2],
      ],
    ],
  ]);
});
