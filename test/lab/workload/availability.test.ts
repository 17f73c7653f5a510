import { expect, test } from 'vitest';
import { longestOutage } from '../../../lab/worlds/workload/availability.ts';
import type { Operation } from '../../../lab/worlds/workload/history.ts';
import { History } from '../../../lab/worlds/workload/history.ts';

/**
 * Builds a history of writes. Each row holds the call time, the end time (null if still running), and whether
 * the write was acknowledged.
 */
function history(...rows: readonly [number, number | null, boolean][]): readonly Operation[] {
  const recorded = new History();
  const moments = rows.flatMap(([from, to], row) => [
    { atMs: from, row, end: false },
    ...(to === null ? [] : [{ atMs: to, row, end: true }]),
  ]);
  moments.sort((a, b) => a.atMs - b.atMs || Number(a.end) - Number(b.end));
  const operations = new Map<number, Operation>();
  for (const { atMs, row, end } of moments) {
    const operation = operations.get(row);
    if (!end) operations.set(row, recorded.call(row, { kind: 'write', key: 'k', value: row }, atMs));
    else if (operation && rows[row]?.[2]) recorded.ok(operation, { kind: 'write' }, atMs);
    else if (operation) recorded.unknown(operation, 'timed out', atMs);
  }
  return recorded.operations;
}

test('a history without client operations has no outage', () => {
  expect(longestOutage([], 100)).toBe(null);
});

test('a lone client operation counts as an outage (a time in which clients wait and none is served) from its call to its acknowledgement', () => {
  expect(longestOutage(history([10, 25, true]), 100)).toEqual({ fromMs: 10, toMs: 25, durationMs: 15 });
});

test('an acknowledgement for any client ends an outage for all waiting clients', () => {
  const operations = history([0, 100, true], [10, 30, true], [20, 60, true]);
  expect(longestOutage(operations, 200)).toEqual({ fromMs: 60, toMs: 100, durationMs: 40 });
});

test('time in which no client is waiting is not an outage', () => {
  expect(longestOutage(history([0, 5, true], [500, 507, true]), 600)?.durationMs).toBe(7);
});

test('an outage continues while clients give up and retry later', () => {
  const operations = history([0, 5, true], [10, 2010, false], [2060, 4060, false], [4100, 4200, true]);
  expect(longestOutage(operations, 5000)).toEqual({ fromMs: 10, toMs: 4200, durationMs: 4190 });
});

test('an outage that no acknowledgement ends lasts until the end of the observed period, or until the last client gives up', () => {
  expect(longestOutage(history([0, 5, true], [10, null, false]), 900)?.durationMs).toBe(890);
  expect(longestOutage(history([0, 5, true], [10, 310, false]), 900)?.durationMs).toBe(300);
});
