import { expect, it } from 'vitest';
import { formatReplay, parseReplay } from '../../../lab/service-under-faults/replay-string.ts';

it.each([
  ['42:s7:3', {}, '0.9.0'],
  ['42:s7:3', { previous: {} }, '0.9.0'],
  ['42:r7:3', { previous: {} }, '0.9.0'],
  ['42:s7:3', { scenario: {} }, '0.9.0'],
  ['42:t7:3', { scenario: {}, previous: {} }, '0.10.0'],
  ['42:s7:3v', { previous: {} }, 'current'],
  ['42:t7:3v', { scenario: {}, previous: {} }, 'current'],
])('%s of a test with %o is simulated as %s, and printed again', (text, test, expected) => {
  const { seed, number, ids, plannedAs, simulatedAs } = parseReplay(text);
  expect([seed, number, ids, simulatedAs]).toEqual([42, 7, [3], expected]);
  expect(formatReplay(seed, { number, plannedAs, faults: [{ id: 3 }] }, simulatedAs, test)).toBe(text);
});

it('a new string of a test without `previous` has no mark of versions', () => {
  expect(formatReplay(42, { number: 7, faults: [] }, 'current', {})).toBe('42:s7');
});
