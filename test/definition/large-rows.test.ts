import { expect, it } from 'vitest';
import { copyData } from '../../src/definition/base/data.ts';
import { asRow } from '../../src/definition/tables/row-limits.ts';
import { encodeRow, ROW_BYTES_MAX } from '../../src/definition/tables/row-writer.ts';

const rowWith = (count: number, last: unknown = null) => ({
  id: 1,
  items: [...Array(count).fill(null), last],
});

it('a row with more values than a row has bytes is not copied, and cannot be stored', () => {
  const row = rowWith(ROW_BYTES_MAX);
  expect(asRow(row, 'rows')).toBe(row);
  expect(encodeRow(row)).toBeNull();
});

it('the largest row that can be stored is copied as any other', () => {
  const row = rowWith(ROW_BYTES_MAX - 20);
  const copy = asRow(row, 'rows');
  expect(copy === row).toBe(false);
  expect(encodeRow(copy)).not.toBeNull();
});

// The log stores refusals, so a row that is both too large and invalid must keep the one that it had.
it('such a row still gets the refusal of its first invalid value', () => {
  const row = rowWith(ROW_BYTES_MAX, { at: new Map() });
  const message = `rows.items[${ROW_BYTES_MAX}].at is an instance of a class`;
  expect(() => copyData(row, 'rows')).toThrow(message);
  expect(() => asRow(row, 'rows')).toThrow(message);
});

it('a circular row is refused as circular', () => {
  const row: unknown[] = [];
  row.push(row, row);
  expect(() => asRow(row, 'rows')).toThrow('is circular');
});
