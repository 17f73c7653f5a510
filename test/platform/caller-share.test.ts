import { expect, it } from 'vitest';
import { exceedsShare } from '../../src/platform/caller-share.ts';

/** Lets one more caller take all that it can, and returns how much that is. */
function greedy(limit: number, usedBefore: number): number {
  let held = 0;
  while (usedBefore + held < limit && !exceedsShare({ limit, used: usedBefore + held, held })) held += 1;
  return held;
}

it('a lone caller gets nine tenths of a limit, and the next one nine tenths of the rest', () => {
  expect([greedy(1000, 0), greedy(1000, 900), greedy(1000, 990)]).toEqual([900, 90, 9]);
});

it('a caller that holds little is served beside one that holds nearly all', () => {
  expect(exceedsShare({ limit: 1000, used: 950, held: 900 })).toBe(true);
  expect(exceedsShare({ limit: 1000, used: 950, held: 50 })).toBe(false);
});

it('a caller that holds nothing is left to the limit itself, and an infinite limit refuses no caller', () => {
  expect(exceedsShare({ limit: 1000, used: 1000, held: 0 })).toBe(false);
  expect(exceedsShare({ limit: Infinity, used: 1e12, held: 1e12 })).toBe(false);
});
