import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { KEY_STREAM } from '../../src/coordination/protocol.ts';
import { countBelow, sortedMap } from '../../src/coordination/sorted-map.ts';
import { hooks } from '../../src/index.ts';
import { Machine, put } from './machine.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const name = (number: number): string => String(number).padStart(5, '0');

function fill(m: Machine, prefix: string, count: number, lease = 0, value = 'v'): void {
  for (let at = 0; at < count; at += 100)
    m.run(...numbers(Math.min(100, count - at)).map((n) => put(prefix + name(at + n), value, lease)));
}

/** Fires the timers of one entry after another, and returns `measure` after each. */
function finish(m: Machine, measure: () => number): number[] {
  const measured: number[] = [];
  while ([...m.timers.values()].some((dueAt) => dueAt <= m.time + 1)) {
    m.advanceTo(m.time + 1);
    measured.push(measure());
  }
  return measured;
}

it('countBelow agrees with a plain count, also in a clone after deletions', async () => {
  const keys = fc.array(fc.nat(5000), { minLength: 2000, maxLength: 3000 });
  await fc.assert(
    fc.property(keys, keys, (added, deleted) => {
      const original = sortedMap<string>();
      for (const key of added.map(name)) original.set(key, key);
      const clone = original.clone();
      for (const key of deleted.map(name)) clone.delete(key);
      for (const map of [original, clone]) {
        const all = [...map.values()];
        for (const bound of ['', '9', ...deleted.slice(0, 20).map(name)])
          expect(countBelow(map, bound)).toBe(all.filter((key) => key < bound).length);
      }
    }),
    { numRuns: 5 },
  );
});

describe('under version 2, one entry', () => {
  function withLeases(version: number): Machine {
    const m = new Machine({}, version);
    for (const lease of [1, 2, 3, 4]) fill(m, `${lease}/`, 1500, m.apply('grant', 1000));
    return m;
  }

  it('stops removing expired leases when its budget is spent, but removes each in one revision', () => {
    const m = withLeases(2);
    m.time = 999;
    m.events[KEY_STREAM].length = 0;
    expect(finish(m, () => m.query('status').keys)).toEqual([3000, 0]);
    expect(m.events[KEY_STREAM]).toHaveLength(4);
  });

  it('makes the leases unusable whose revocation it postpones', async () => {
    const m = withLeases(2);
    expect((await m.apply('revoke', [1, 2, 3, 4, 4, 5]))[1]).toBe(4);
    expect(m.apply('renew', [3, 4])).toEqual([3, 4]);
    expect(m.refusal(() => m.put('late', 'v', 4))).toBe('lease-not-found');
    const restored = await m.restored();
    expect(restored.query('status').keys).toBe(3000);
    expect(finish(restored, () => restored.query('status').keys)).toEqual([0]);
  });

  it('releases and grants a bounded number of lock requests, in their order', () => {
    const m = new Machine({}, 2);
    m.apply('configure', { entryWorkMax: 10 });
    const [holder, waiter] = [m.apply('grant', 1000), m.apply('grant', 1000)];
    for (const id of numbers(25)) m.acquire(holder, id);
    for (const id of numbers(25)) m.acquire(waiter, id, { isShared: true });
    m.apply('revoke', [holder]);
    expect(m.query('lock', 'lock')).toHaveLength(30);
    expect(m.acquire(waiter, 99, { isShared: true, ifAvailable: true })).toBe('unavailable');
    const granted = finish(m, () => m.query('grants', waiter)?.[1].length ?? 0);
    expect(granted.every((count, at) => count - (granted[at - 1] ?? 0) <= 10)).toBe(true);
    expect(m.query('grants', waiter)?.[1]).toEqual(numbers(25).map((id) => [waiter, id, id + 2]));
  });

  it('returns at most 20,000 entries', () => {
    const outcomes = [1, 2].map((version) => {
      const m = new Machine({}, version);
      fill(m, 'k', 1000);
      return [20, 21].map((gets) =>
        m.refusal(() => m.run(...numbers(gets).map(() => ['get', '', null, 1000] as const))),
      );
    });
    expect(outcomes).toEqual([
      ['accepted', 'accepted'],
      ['accepted', 'transaction-too-large'],
    ]);
  });

  it('did all the work at once under version 1, and does so in slices', async () => {
    const m = withLeases(1);
    const revoking = m.apply('revoke', [1, 2, 3, 4]);
    expect(revoking).toBeInstanceOf(Promise);
    expect([(await revoking)[1], m.query('status').keys, m.timers.size]).toEqual([4, 0, 0]);
  });
});

it('a digest of many leases runs in slices, and is not affected by later commands', async () => {
  const m = new Machine();
  for (const _ of numbers(5000)) m.apply('grant', 1000);
  const [expected, digest] = [await m.digest, m.digest];
  m.apply('revoke', [5000]);
  expect(digest).toBeInstanceOf(Promise);
  expect(await digest).toBe(expected);
  expect(await m.digest).not.toBe(expected);
});

it('a restored cluster ends all leases and locks in slices, whatever the budget', async () => {
  const m = new Machine({}, 2);
  for (const id of numbers(5000)) m.acquire(m.apply('grant', 1000), 1, { name: name(id % 7) });
  const changing = m.machine[hooks].clusterChanged?.(m.meta);
  expect(changing).toBeInstanceOf(Promise);
  await changing;
  expect([m.query('status'), m.timers.size]).toMatchObject([{ leases: 0, lockRequests: 0 }, 0]);
});

it('a page of locks ends after 10,000 requests', () => {
  const m = new Machine();
  const lease = m.apply('grant', 1000);
  for (const id of numbers(10_001).reverse()) m.acquire(lease, id, { name: name(id) });
  const [page, hasMore] = m.query('locks', '', null);
  expect([page.map(([lock]) => lock), hasMore]).toEqual([numbers(10_000).map(name), true]);
});

describe('a revision that is being listed', () => {
  const valuesAt = async (m: Machine, from: string, at: number, limit = 10_000) =>
    (await m.query('range', from, 'l', limit, at))[2]?.[1].map(([, value]) => value);

  it('stays readable beyond the history, until it has not been read for a minute', async () => {
    const m = new Machine({ historyRevisions: 2 });
    fill(m, 'k', 10_002, 0, 'old');
    const [revision] = m.query('range', 'k', 'l', 10_000, 0);
    fill(m, 'k', 10_003, 0, 'new');
    const writeAfter = (delayMs: number) => {
      m.time += delayMs;
      m.put('other');
    };
    for (const _ of numbers(4)) {
      writeAfter(29_000);
      expect(await valuesAt(m, 'k10000', revision)).toEqual(['old', 'old']);
    }
    expect(await valuesAt(m, 'a', revision), 'outside the listed range').toBeUndefined();
    writeAfter(30_000);
    writeAfter(30_000);
    expect(await valuesAt(m, 'k10000', revision)).toBeUndefined();
  });

  it('is rewound in slices, while writes continue', async () => {
    const m = new Machine({ historyRevisions: 100 });
    fill(m, 'k', 5000, 0, 'old');
    const [revision] = m.query('revision');
    fill(m, 'k', 5000, 0, 'new');
    const reading = m.query('range', 'k', 'l', 1, revision);
    expect(reading).toBeInstanceOf(Promise);
    fill(m, 'k', 20_000, 0, 'newer');
    expect((await reading)[2]).toMatchObject([5000, [['k00000', 'old', 2, 2, 1, 0]]]);
    expect(await valuesAt(m, 'k04998', revision)).toEqual(['old', 'old']);
  });
});
