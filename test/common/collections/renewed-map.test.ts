import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { RenewedMap } from '../../../src/common/collections/renewed-map.ts';
import { RenewedSet } from '../../../src/common/collections/renewed-set.ts';

test('RenewedMap, which periodically replaces its inner Map, behaves like a Map and keeps insertion order', () => {
  const [renewed, plain] = [new RenewedMap([[0, 'first']]), new Map([[0, 'first']])];
  for (let key = 1; key < 20_000; key += 1) {
    for (const map of [renewed, plain]) {
      map.set(key, `${key}`);
      map.set(0, `last ${key}`);
      if (key % 7 > 0) map.delete(key - (key % 7));
    }
  }
  expect([...renewed]).toEqual([...plain]);
  expect([renewed.size, renewed.has(0), renewed.get(0)]).toEqual([plain.size, true, 'last 19999']);
  expect([...renewed.keys()]).toEqual([...plain.keys()]);
  renewed.clear();
  expect([renewed.size, ...renewed.values()]).toEqual([0]);
});

test('RenewedSet, which periodically replaces its inner collection, behaves like a Set', () => {
  const set = new RenewedSet();
  for (const value of ['a', 'b', 'a', 'c']) set.add(value);
  expect([set.delete('b'), set.delete('b'), set.size, ...set]).toEqual([true, false, 2, 'a', 'c']);
});

test('entries deleted from a RenewedMap are freed by the next minor GC, unlike those of a Map', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const oldBytes = () =>
    getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')?.space_used_size ?? 0;
  /**
   * Passes 100,000 entries through the map, 10 at a time, and returns how many bytes reach the old
   * generation.
   */
  const promotedBytes = (map: {
    set(key: number, value: unknown): unknown;
    delete(key: number): unknown;
  }) => {
    for (let key = 0; key < 10; key += 1) map.set(key, key);
    // Promote the map's table to the old generation.
    collect();
    const before = oldBytes();
    for (let key = 10; key < 100_000; key += 1) {
      map.set(key, { key, more: [key, key, key, key] });
      map.delete(key - 10);
      if (key % 5_000 === 0) collect({ type: 'minor' });
    }
    return oldBytes() - before;
  };
  expect(promotedBytes(new RenewedMap())).toBeLessThan(1_000_000);
  expect(promotedBytes(new Map())).toBeGreaterThan(5_000_000);
});
