import { expect, it } from 'vitest';
import { AnswerScale } from '../../../src/common/codec/answer-scale.ts';
import { WEIGHT_PER_BYTE_MAX } from '../../../src/common/codec/weight.ts';
import { ListScale } from '../../../src/common/requests/list-scale.ts';
import { WeightLimit } from '../../../src/common/requests/weight-limit.ts';

const ROW = { text: 'x'.repeat(100) };
const LENGTH = 110;
const UNWEIGHED_ROWS = 10;
const LIMIT = UNWEIGHED_ROWS * LENGTH * WEIGHT_PER_BYTE_MAX;

it('a list is not weighed while its rows are too short to exceed the limit', () => {
  const list = new ListScale(new WeightLimit(null, LIMIT));
  for (let count = 0; count < UNWEIGHED_ROWS; count += 1) list.takes(ROW, LENGTH);
  expect(list.weight).toBe(0);
  list.takes(ROW, LENGTH);
  expect(list.weight).toBeGreaterThan(0);
});

it.each([false, true])('the rows before the weighing count once, with hasSlices %s', (hasSlices) => {
  const [list, all] = [new ListScale(new WeightLimit(null, LIMIT)), new AnswerScale(LIMIT)];
  while (list.takes(ROW, LENGTH, hasSlices)) all.add(ROW, hasSlices);
  expect(all.isOver).toBe(false);
  expect(all.add(ROW, hasSlices).isOver).toBe(true);
  expect(list.weight).toBe(all.weight);
});

it('an error weighs at least as much as its message and its cause', () => {
  const text = 'x'.repeat(LIMIT / 2);
  const takes = (value) => new ListScale(new WeightLimit(null, LIMIT)).takes({ value }, LIMIT);
  expect(takes(new Error('short', { cause: text }))).toBe(true);
  expect(takes(new Error(text, { cause: text }))).toBe(false);
});
