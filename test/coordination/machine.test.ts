import { describe, expect, it } from 'vitest';
import { contains, prefixEnd } from '../../src/coordination/key-order.ts';
import {
  type Condition,
  KEY_STREAM,
  LOCK_STREAM,
  type Row,
  type Step,
} from '../../src/coordination/protocol.ts';
import { hooks } from '../../src/index.ts';
import { Machine, put } from './machine.ts';

function randomIntegers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1103515245) + 12345) >>> 0;
    return (state >>> 12) % below;
  };
}

describe('keys', () => {
  it('revisions start at 1, and only a transaction that changes a key makes one', () => {
    const m = new Machine();
    expect(m.run(['delete', 'a', 'b', false])).toEqual([1, true, [[0, []]]]);
    expect(m.run(put('a'), put('b'))[0]).toBe(2);
    expect(m.put('a', 'w')).toBe(3);
    expect(m.query('get', 'a')).toEqual(['a', 'w', 2, 3, 2, 0]);
    expect(m.run(['delete', 'a', 'b', true])).toEqual([4, true, [[1, [['a', 'w', 2, 3, 2, 0]]]]]);
    expect(m.run(put('a'), ['get', '', null, 1])[2][1]).toEqual([2, [['a', 'v', 5, 5, 1, 0]]]);
    expect(m.events[KEY_STREAM]).toHaveLength(4);
  });

  it('keys are ordered by their UTF-8 bytes, and a prefix selects exactly the keys that start with it', () => {
    const parts = ['', '\0', 'a', '\ud7ff', '\ue000', '\uffff', '\u{10000}', '\u{10ffff}'];
    const keys = [...new Set(parts.flatMap((a) => parts.map((b) => a + b)))].slice(1);
    const m = new Machine();
    for (const key of keys) m.put(key);
    expect(m.keys()).toEqual(keys.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))));
    for (const prefix of keys) {
      const selected = keys.filter((key) => contains([prefix, prefixEnd(prefix)], key));
      expect(selected).toEqual(keys.filter((key) => key.startsWith(prefix)));
    }
  });

  it.each<[Condition, boolean]>([
    [['value', 'a', '=', 'm'], true],
    [['value', 'a', '<', 'n'], true],
    [['value', 'a', '>', 'm'], false],
    [['value', 'a', '!=', 1], true],
    [['value', 'a', '>', 1], false],
    [['value', 'bytes', '=', Uint8Array.of(1)], true],
    [['value', 'missing', '!=', 'm'], false],
    [['version', 'missing', '=', 0], true],
    [['version', 'a', '=', 2], true],
    [['createRevision', 'a', '=', 2], true],
    [['modRevision', 'a', '>', 2], true],
    [['lease', 'a', '!=', 0], false],
  ])('the comparison %j is %s', (condition, expected) => {
    const m = new Machine();
    m.run(put('a'), put('bytes', Uint8Array.of(1)));
    m.put('a', 'm');
    expect(m.apply('transaction', [condition], [put('yes')], [put('no')])[1]).toBe(expected);
    expect(m.keys()).toContain(expected ? 'yes' : 'no');
  });

  it('a transaction that writes a key twice is refused, even in the branch that does not run', () => {
    const m = new Machine();
    const all: Step = ['delete', '', null, false];
    expect(m.refusal(() => m.apply('transaction', [], [], [put('a'), put('a')]))).toBe('duplicate-key');
    expect(m.refusal(() => m.run(all, put('a')))).toBe('duplicate-key');
    expect(m.refusal(() => m.run(all, all))).toBe('accepted');
  });

  it('a transaction that is refused halfway is undone', () => {
    const m = new Machine();
    const lease = m.apply('grant', 1000);
    m.run(put('a', 'old', lease), put('b'));
    const steps: Step[] = [put('a'), ['delete', 'b', 'c', false], put('c', 'v', lease), put('d', 'v', 99)];
    expect(m.refusal(() => m.run(...steps))).toBe('lease-not-found');
    expect(m.query('lease', lease)).toEqual([1000, ['a']]);
    expect(m.keys()).toEqual(['a', 'b']);
  });

  it('reads at earlier revisions and unread snapshots match a plain model while writes continue', async () => {
    const next = randomIntegers(1);
    const m = new Machine({ historyRevisions: 40 });
    const model = new Map<string, string>();
    const listing = (): string[] => [...model].map(([key, value]) => `${key}=${value}`).sort();
    const text = (rows: readonly Row[] = []): string[] => rows.map(([key, value]) => `${key}=${value}`);
    const key = (number: number): string => String(1000 + number);
    const frozen = [];
    for (let round = 0; round < 30; round += 1) {
      const [at] = m.query('revision');
      const expected = listing();
      frozen.push({ expected, digest: m.digest, chunks: m.machine.snapshot() });
      for (let write = 0; write < 30; write += 1) {
        const from = next(2000);
        const keys = Array.from({ length: 1 + next(60) }, (_, offset) => key(from + offset));
        const deletes = next(3) === 0;
        if (deletes) m.run(['delete', key(from), key(from + keys.length), false]);
        else m.run(...keys.map((each) => put(each, `r${round}`)));
        for (const each of keys) deletes ? model.delete(each) : model.set(each, `r${round}`);
      }
      const [, , page] = m.query('range', '', null, 10_000, at);
      expect(text(page?.[1]).join()).toBe(expected.join());
      expect(page?.[0]).toBe(expected.length);
    }
    for (const { expected, digest, chunks } of frozen.filter((_, at) => at % 5 === 4)) {
      const copy = await m.restored(chunks);
      expect(text(copy.query('range', '', null, 10_000, 0)[2]?.[1]).join()).toBe(expected.join());
      expect(copy.digest).toBe(digest);
    }
    const [revision] = m.query('revision');
    expect([-41, -40, 1].map((by) => m.keys(revision + by) !== undefined)).toEqual([false, true, false]);
  });

  it('a snapshot has small chunks and no later writes, and a truncated one is refused', async () => {
    const m = new Machine();
    for (let at = 0; at < 500; at += 1) m.put(`k${at}`, 'x'.repeat(1000));
    const { digest } = m;
    const unread = m.machine.snapshot();
    m.put('k250', 'later');
    const chunks = [...unread];
    expect((await m.restored(chunks)).digest).toBe(digest);
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(70_000);
    const truncated = (async function* () {
      yield Buffer.concat(chunks).subarray(0, -1);
    })();
    await expect(m.machine.restore(truncated)).rejects.toThrow('not a complete');
  });

  it('a restore drops the old keys before it loads the new ones', async () => {
    const m = new Machine();
    m.put('key');
    const chunks = [...m.machine.snapshot()];
    let held: string[] | undefined;
    await m.machine.restore(
      (async function* () {
        held = m.keys();
        yield* chunks;
      })(),
    );
    expect([held, m.keys()]).toEqual([[], ['key']]);
  });

  it('the digest depends on values of equal size', () => {
    const digests = ['ab', 'ba', Uint8Array.of(97, 98), 1, 2, 1.5].map((value) => {
      const m = new Machine();
      m.put('key', value);
      return m.digest;
    });
    expect(new Set(digests).size).toBe(digests.length);
  });
});

it('a caller that modifies an answer or a result does not change the state', () => {
  const m = new Machine();
  m.put('a', Buffer.of(1));
  m.apply('acquire', m.apply('grant', 1000), 0, 1, 'boss', false, false, Buffer.of(1));
  const answers = () => [
    m.query('get', 'a'),
    m.query('range', '', null, 9, 0),
    m.query('leader', 'boss'),
    m.query('lock', 'boss'),
    m.query('locks', '', null),
    m.query('grants', 1),
    m.query('lease', 1),
    m.query('status').settings,
  ];
  const before = JSON.stringify(answers());
  const erase = (value: unknown): void => {
    if (Array.isArray(value)) value.forEach(erase);
    if (Array.isArray(value) || value instanceof Uint8Array) value.fill(0);
    else if (typeof value === 'object' && value !== null) Object.assign(value, { keysMax: 0 });
  };
  erase([answers(), m.run(['get', 'a', null, 9])]);
  expect(JSON.stringify(answers())).toBe(before);
});

describe('limits', () => {
  it('the short form of a put is refused as a transaction is', () => {
    const m = new Machine();
    m.apply('configure', { keysMax: 1, valueBytesMax: 4, storeBytesMax: 4 });
    expect(m.apply('put', 'a', 'x', 0)).toBe(2);
    expect(m.refusal(() => m.apply('put', 'a', 'xxxxx', 0))).toBe('value-too-large');
    expect(m.refusal(() => m.apply('put', 'a', 'xxxx', 0))).toBe('store-full');
    expect(m.refusal(() => m.apply('put', 'b', '', 0))).toBe('store-full');
    expect(m.refusal(() => m.apply('put', 'a', '', 7))).toBe('lease-not-found');
  });

  it('each configurable limit admits its value and refuses one more', () => {
    const m = new Machine();
    m.apply('configure', {
      keysMax: 2,
      valueBytesMax: 4,
      storeBytesMax: 9,
      leasesMax: 1,
      lockRequestsMax: 1,
    });
    m.put('a', 'éé');
    expect(m.refusal(() => m.put('a', 'ééx'))).toBe('value-too-large');
    expect(m.refusal(() => m.put('b', 'xxxx'))).toBe('store-full');
    m.put('b', 'xx');
    expect(m.refusal(() => m.put('c', ''))).toBe('store-full');
    m.put('b', 'xxx');
    const lease = m.apply('grant', 1000);
    expect(m.refusal(() => m.apply('grant', 1000))).toBe('too-many-leases');
    m.acquire(lease, 1);
    expect(m.refusal(() => m.acquire(lease, 2))).toBe('too-many-lock-requests');
    m.apply('configure', { keysMax: 1, storeBytesMax: 1 });
    expect(m.refusal(() => m.put('b', 'x'))).toBe('accepted');
  });

  it('the fixed limits bound keys, revisions, leases and answers', () => {
    const m = new Machine();
    expect(m.refusal(() => m.put('é'.repeat(512)))).toBe('accepted');
    expect(m.refusal(() => m.put(`${'é'.repeat(512)}x`))).toBe('key-too-large');
    const puts = (length: number, prefix: string, value = 'v', lease = 0): Step[] =>
      Array.from({ length }, (_, at) => put(`${prefix}${at}`, value, lease));
    expect(m.refusal(() => m.run(...puts(129, 'k')))).toBe('transaction-too-large');
    const lease = m.apply('grant', 1000);
    for (let batch = 0; batch < 100; batch += 1) m.run(...puts(100, `k${batch}/`, 'v', lease));
    expect(m.refusal(() => m.put('one more', 'v', lease))).toBe('lease-full');
    expect(m.refusal(() => m.run(['delete', '', null, false]))).toBe('transaction-too-large');
    expect(m.run(['delete', 'k', 'l', false])[2]).toEqual([[10_000, []]]);
    const mebibyte = 'x'.repeat(2 ** 20);
    expect(m.refusal(() => m.run(...puts(5, 'big', mebibyte)))).toBe('transaction-too-large');
    m.run(...puts(4, 'big', mebibyte));
    m.put('big4', mebibyte);
    expect(m.query('range', 'big', 'bih', 10, 0)[2]?.[1]).toHaveLength(3);
    const get: Step = ['get', 'big', 'bih', 10];
    expect(m.refusal(() => m.run(get))).toBe('transaction-too-large');
    const three: Step = ['get', 'big', 'bih', 3];
    expect(m.run(three)[2][0]?.[1]).toHaveLength(3);
    expect(m.refusal(() => m.run(three, three))).toBe('transaction-too-large');
  });

  it('a malformed command is refused instead of stopping the replica', () => {
    const valid: unknown[] = [
      [
        'transaction',
        [
          ['value', 'a', '=', 'v'],
          ['version', 'a', '=', 1],
          ['lock', 'l', 1],
        ],
        [],
        [],
      ],
      ['transaction', [], [put('a', 'v', 1), ['get', 'a', 'b', 1], ['delete', 'b', null, true]], []],
      ['put', 'a', 'v', 1],
      ['acquire', 1, 0, 1, 'l', false, false, 'v'],
      ['release', 1, 0, 1],
      ['grant', 1000],
      ['renew', [1]],
      ['revoke', [1]],
      ['configure', { keysMax: 1 }],
      ['jump', 1],
    ];
    const junk: unknown[] = [
      undefined,
      null,
      -1,
      0.5,
      Number.NaN,
      1e300,
      '',
      'x',
      {},
      { toString: 1 },
      [],
      [[]],
      true,
      1n,
    ];
    const variants = (value: unknown): unknown[] => [
      ...junk,
      ...(Array.isArray(value)
        ? value.flatMap((part, at) => variants(part).map((v) => value.with(at, v)))
        : []),
    ];
    const outcomes = valid.flatMap(variants).map((command) => {
      const m = new Machine();
      m.apply('grant', 1000);
      const outcome = m.refusal(() => m.machine.apply(command as never, m.meta));
      m.advanceTo(5000);
      Array.from(m.machine.snapshot());
      return outcome;
    });
    expect(outcomes.filter((outcome) => outcome === 'invalid').length).toBeGreaterThan(500);
  });
});

describe('leases', () => {
  it('an expiry deletes the attached keys in order and in one revision', () => {
    const m = new Machine();
    const lease = m.apply('grant', 1000);
    m.run(put('c', 'v', lease), put('a', 'v', lease), put('b', 'v', lease));
    m.put('b');
    m.advanceTo(900);
    expect(m.apply('renew', [lease, 7])).toEqual([7]);
    m.advanceTo(1899);
    expect(m.keys()).toEqual(['a', 'b', 'c']);
    m.advanceTo(1900);
    expect(m.events[KEY_STREAM].at(-1)).toEqual([0, 'a', null, 'c', null]);
    expect(m.query('revision')[0]).toBe(4);
  });

  it('granting and revoking an empty lease makes no revision, and leaves no timer', () => {
    const m = new Machine();
    expect(m.apply('revoke', [m.apply('grant', 1000), 7])).toEqual([1, 1]);
    expect(m.timers.size).toBe(0);
  });

  it('an overdue lease whose timer has not fired cannot be renewed, take keys or take a lock', () => {
    const m = new Machine();
    const lease = m.apply('grant', 1000);
    m.time = 1000;
    expect(m.apply('renew', [lease])).toEqual([lease]);
    expect(m.refusal(() => m.put('a', 'v', lease))).toBe('lease-not-found');
    expect(m.refusal(() => m.acquire(lease, 1))).toBe('lease-not-found');
  });

  it('a restored cluster voids leases, grants no lock meanwhile, and raises revisions, tokens and ids', () => {
    const m = new Machine();
    m.apply('configure', { restoreJump: 1000 });
    const [a, b] = [m.apply('grant', 1000), m.apply('grant', 1000)];
    m.run(put('held', 'v', a), put('kept'));
    expect([m.acquire(a, 1), m.acquire(b, 1)]).toEqual([1, 'waiting']);
    m.machine[hooks].clusterChanged?.(m.meta);
    expect(m.query('status')).toMatchObject({ revision: 1003, keys: 1, leases: 0, lockRequests: 0 });
    expect([m.timers.size, m.events[LOCK_STREAM], m.keys(2)]).toEqual([0, [], undefined]);
    expect(m.apply('grant', 1000)).toBe(1003);
    expect(m.acquire(1003, 1)).toBe(1002);
  });
});

describe('locks', () => {
  const withLeases = (...ttls: number[]): Machine => {
    const m = new Machine();
    for (const ttlMs of ttls) m.apply('grant', ttlMs);
    return m;
  };

  it('a hand-off is one command and one event, and the token fences transactions', () => {
    const m = withLeases(1000, 1000);
    expect([m.acquire(1, 1), m.acquire(2, 1), m.acquire(1, 1), m.acquire(2, 1)]).toEqual([
      1,
      'waiting',
      1,
      'waiting',
    ]);
    m.apply('release', 1, 0, 1);
    expect(m.events[LOCK_STREAM]).toEqual([[[[2, 1, 2]], null]]);
    const isHeld = (name: string, token: number): boolean =>
      m.apply('transaction', [['lock', name, token]], [], [])[1];
    expect([isHeld('lock', 1), isHeld('lock', 2), isHeld('other', 2), isHeld('lock', 0)]).toEqual([
      false,
      true,
      false,
      false,
    ]);
  });

  it('shared requests hold together, but do not overtake a waiting exclusive request', () => {
    const m = withLeases(1000);
    const shared = { isShared: true };
    expect([m.acquire(1, 1, shared), m.acquire(1, 2, shared), m.acquire(1, 3)]).toEqual([1, 2, 'waiting']);
    expect(m.acquire(1, 4, { ...shared, ifAvailable: true })).toBe('unavailable');
    expect([m.acquire(1, 5, shared), m.acquire(1, 6, shared)]).toEqual(['waiting', 'waiting']);
    m.apply('release', 1, 0, 3);
    expect(m.query('lock', 'lock').map(([, , token]) => token)).toEqual([1, 2, 3, 4]);
  });

  it('a lock skips a waiter whose lease is overdue, and an expiry removes holds and waits together', () => {
    const m = withLeases(1000, 1000, 5000);
    for (const [id, lease] of [1, 1, 2, 3].entries()) m.acquire(lease, id);
    m.advanceTo(1000);
    expect(m.events[LOCK_STREAM]).toEqual([[[[3, 3, 2]], null]]);
    expect(m.query('status').lockRequests).toBe(1);
  });

  it('an acquire that reaches the log after its release is ignored', () => {
    const m = withLeases(1000);
    m.apply('release', 1, 1, 1);
    expect(m.acquire(1, 1, { epoch: 0 })).toBe('stale-epoch');
    expect(m.acquire(1, 2, { epoch: 1 })).toBe(1);
  });

  it('random commands keep holders compatible, leave no lock idle, and run equally after a restore', async () => {
    const next = randomIntegers(2);
    const original = new Machine();
    let copy = new Machine();
    for (let step = 1; step <= 1500; step += 1) {
      const [kind, back, id, name, mode] = [next(12), next(6), next(4), `l${next(2)}`, next(4)];
      const [a, b] = [original, copy].map((m) => {
        const lease = Math.max(1, Math.max(0, ...[...m.timers.keys()].map(Number)) - back);
        const outcome = m.refusal(() => {
          if (kind < 1) m.apply('grant', 1000 + back);
          else if (kind < 7)
            m.apply('acquire', lease, 0, id, name, mode > 1, false, mode === 0 ? 'me' : null);
          else if (kind < 10) m.apply('release', lease, 0, id);
          else if (kind < 11) m.put(name, step, lease);
          else m.advanceTo(m.time + 200);
        });
        return JSON.stringify([outcome, m.digest, m.events[LOCK_STREAM].at(-1)]);
      });
      expect(b).toBe(a);
      const queue = original.query('lock', name);
      const holders = queue.filter(([, , token]) => token !== 0);
      const isAllShared = holders.every(([, isShared]) => isShared);
      expect(holders.length === 1 || isAllShared).toBe(true);
      const waiter = queue[holders.length];
      if (waiter !== undefined) expect(holders.length > 0 && !(isAllShared && waiter[1])).toBe(true);
      if (step % 50 === 0) copy = await original.restored();
    }
    expect(original.events[LOCK_STREAM].length).toBeGreaterThan(50);
    expect(Buffer.concat([...copy.machine.snapshot()])).toEqual(
      Buffer.concat([...original.machine.snapshot()]),
    );
  });
});
