import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CheckerSet } from '../../../../lab/worlds/checkers/checker-set.ts';
import {
  checkLinearizable,
  Linearizability,
} from '../../../../lab/worlds/checkers/history/linearizability.ts';
import { registerHistory } from '../../../../lab/worlds/checkers/history/register-history.ts';
import { searchRegister } from '../../../../lab/worlds/checkers/history/register-search.ts';
import { describeOperation } from '../../../../lab/worlds/workload/describe-operation.ts';
import type { KvCall, Operation } from '../../../../lab/worlds/workload/history.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import { parseHistory } from '../operations.ts';
import { linearizableByDefinition } from './brute-force.ts';
import { choices, everyHistory, part } from './every-history.ts';
import type { RealRegisterOptions } from './real-register.ts';
import { realHistory } from './real-register.ts';

/** Returns the ids of the contradictory operations, or null if the history is linearizable. */
function contradiction(operations: readonly Operation[]): number[] | null {
  const found = checkLinearizable(operations);
  if (found === null) return null;
  if ('undecided' in found) throw new Error('undecided');
  return found.operations.map(({ id }) => id);
}

function messageOf(operations: readonly Operation[]): string {
  const found = checkLinearizable(operations);
  return found && !('undecided' in found) ? found.message : 'no contradiction';
}

describe('the linearizability checker on valid histories', () => {
  test.each([
    ['an empty history', ''],
    ['a read of the empty register', 'c0 |--| read -'],
    [
      'sequential operations',
      `
      c0 |--|           write 1
      c1      |--|      read 1
      c0           |--| cas 1 2
      c1                  |--| read 2`,
    ],
    [
      'reads that overlap a write see either value',
      `
      c0 |------------| write 1
      c1   |--|         read -
      c2        |--|    read 1`,
    ],
    [
      'two concurrent writes whose values one reader sees in turn',
      `
      c0 |------------|         write 1
      c1 |------------|         write 2
      c2   |--|                 read 2
      c2        |--|            read 1
      c3                 |--|   read 1`,
    ],
    [
      'a write that is overwritten before any read sees it',
      `
      c0 |--|               write 1
      c1     |---------|    write 2
      c2     |---------|    write 3
      c3        |--|        read 1
      c0               |--| read 3`,
    ],
    [
      'a write with an unknown outcome that is read much later',
      `
      c0 |---?                 write 1
      c1       |--|            read -
      c1            |--|       read 1
      c1                 |--|  read 1`,
    ],
    [
      'a write with an unknown outcome that never takes effect',
      `
      c0 |---?           write 1
      c1       |--|      read -
      c1            |--| read -`,
    ],
    [
      'a write with an unknown outcome that explains a refused compare-and-set',
      `
      c0 |--|               write 1
      c1   |---?            write 2
      c2         |--|       cas 1 3 no
      c2              |--|  read 2`,
    ],
    [
      'a swap with an unknown outcome that links two observed values',
      `
      c0 |--|               write 1
      c1   |---?            cas 1 2
      c2         |--|       cas 2 3
      c2              |--|  read 3`,
    ],
    [
      'a write that is read while it is still running',
      `
      c0 |--             write 1
      c1      |--|       read 1`,
    ],
    [
      'a failed write that is not read',
      `
      c0 |--x            write 1
      c1      |--|       read -`,
    ],
    [
      'two writes of the same value with unknown outcomes that both take effect',
      `
      c0 |--?                             write 1
      c1 |--?                             write 1
      c2      |--|                        read 1
      c2           |--|                   write 2
      c2                |--|              read 1`,
    ],
    [
      'a running write that explains a refused compare-and-set between two writes of the expected value',
      `
      c0 |---|                    write 2
      c1  |--                     write 1
      c2    |----|                write 2
      c3        |---|             cas 2 1 no
      c0                 |--|     read 2`,
    ],
    [
      'a swap with an unknown outcome that explains a refused compare-and-set between two writes of the expected value',
      `
      c0 |---|                    write 2
      c1  |---?                   cas 2 1
      c2    |----|                write 2
      c3        |---|             cas 2 3 no
      c0                 |--|     cas 2 3`,
    ],
    [
      'operations on different keys, which are independent',
      `
      c0 |--|            write 1 on a
      c1      |--|       read - on b`,
    ],
  ])('accepts a linearizable history: %s', (_name, diagram) => {
    expect(contradiction(parseHistory(diagram))).toBe(null);
  });
});

describe('the linearizability checker on invalid histories', () => {
  test.each([
    [
      'a stale read',
      `
      c0 |--|               write 1
      c0      |--|          write 2
      c1           |--|     read 1`,
      [0, 1, 2],
    ],
    [
      'a lost write',
      `
      c0 |--|               write 1
      c1      |--|          read -`,
      [0, 1],
    ],
    [
      'a lost update: both swaps of one value succeed',
      `
      c0 |--|               write 1
      c1      |------|      cas 1 2
      c2      |------|      cas 1 3`,
      [1, 2],
    ],
    [
      'a read of the old value after a read of the new value, while the write is running',
      `
      c0 |---------------|  write 1
      c1   |--|             read 1
      c2         |--|       read -`,
      [1, 2],
    ],
    [
      'a read of the old value after a write with an unknown outcome was read',
      `
      c0 |--|                       write 1
      c1      |---?                 write 2
      c2            |--|            read 2
      c3                  |--|      read 1`,
      [0, 2, 3],
    ],
    ['a read of a value that no client wrote', 'c0 |--| read 9', [0]],
    [
      'a read of a failed write',
      `
      c0 |--x           write 5
      c1      |--|      read 5`,
      [1],
    ],
    [
      'a read of a write that had not been called yet',
      `
      c0      |--|      write 5
      c1 |--|           read 5`,
      [0],
    ],
    [
      'a refused compare-and-set although the register held the expected value throughout',
      `
      c0 |--|           write 1
      c1      |--|      cas 1 2 no
      c2           |--| read 1`,
      [0, 1],
    ],
    [
      'two readers that disagree on the order of two writes',
      `
      c0 |-------------|         write 1
      c1 |-------------|         write 2
      c2   |--|                  read 1
      c2        |--|             read 2
      c3                  |--|   read 1
      c3                       |--| read 2`,
      [2, 3, 4],
    ],
  ])('rejects a non-linearizable history: %s', (_name, diagram, expected) => {
    const operations = parseHistory(diagram);
    expect(linearizableByDefinition(operations)).toBe(false);
    const found = contradiction(operations);
    expect(found).toEqual(expected);
  });

  test('the violation message names the clients, operations, times and values', () => {
    const stale = parseHistory(`
      c0 |--|               write 1
      c0      |--|          write 2
      c1           |--|     read 1`);
    expect(messageOf(stale)).toBe(
      'on k, these operations cannot be put in one order: ' +
        'client 0 wrote 1 to k (operation 0, 9..12 ms); ' +
        'client 0 wrote 2 to k (operation 1, 14..17 ms); ' +
        'client 1 read 1 from k (operation 2, 19..22 ms)',
    );
  });

  test('the violation message explains where an unexpected value came from', () => {
    expect(messageOf(parseHistory('c0 |--| read 9'))).toMatch(
      /is impossible in any order.*\(no client wrote 9\)$/,
    );
    const dirty = parseHistory(`
      c0 |--x           write 5
      c1      |--|      read 5`);
    expect(messageOf(dirty)).toMatch(/5 came from: client 0 tried to write 5 to k, failed/);
  });

  test('a small contradiction is isolated among hundreds of unrelated operations', () => {
    const history = new History();
    const write = (client: number, value: number): void => {
      history.ok(history.call(client, { kind: 'write', key: 'k', value }, value), { kind: 'write' }, value);
    };
    const read = (client: number, value: number): void => {
      const operation = history.call(client, { kind: 'read', key: 'k' }, value);
      history.ok(operation, { kind: 'read', value }, value);
    };
    for (let value = 1; value <= 300; value += 1) {
      write(0, value);
      read(1, value);
    }
    read(2, 299);
    for (let value = 301; value <= 600; value += 1) write(0, value);
    const found = checkLinearizable(history.operations);
    expect(found && 'operations' in found && found.operations).toHaveLength(3);
    expect(messageOf(history.operations)).toMatch(/(read|wrote) 299 .*(read|wrote) 300 .*client 2 read 299/);
  });
});

describe('the linearizability check on long histories of one key', () => {
  const mixes = {
    mixed: { read: 5, write: 3, cas: 2 },
    'mostly writes': { read: 1, write: 8, cas: 1 },
    'mostly compare-and-set': { read: 1, write: 1, cas: 8 },
  };
  const options = (mix: keyof typeof mixes, operations: number): RealRegisterOptions => ({
    operations,
    clients: 10,
    unknownPercent: 5,
    mix: mixes[mix],
    seed: 7,
  });

  test.each([['mixed'], ['mostly writes'], ['mostly compare-and-set']] as const)(
    'a correct history of 5,000 operations from 10 clients (%s) passes in at most one search step per operation',
    (mix) => {
      const operations = realHistory(options(mix, 5000));
      expect(checkLinearizable(operations, operations.length)).toBe(null);
    },
  );

  test.each([
    ['mixed', 5000],
    ['mostly writes', 500],
    ['mostly compare-and-set', 5000],
  ] as const)(
    'one stale read in a workload (%s) of %i operations is found and shrunk to a few operations',
    (mix, count) => {
      const operations = realHistory(options(mix, count));
      const reads = operations.filter(({ call, outcome }) => call.kind === 'read' && outcome?.kind === 'ok');
      const stale = reads[Math.floor(reads.length * 0.9)];
      const old = reads[Math.floor(reads.length * 0.7)]?.outcome;
      if (stale?.outcome?.kind !== 'ok' || old?.kind !== 'ok') throw new Error('no reads');
      const bad: Operation = { ...stale, outcome: { ...stale.outcome, result: old.result } };
      const found = contradiction(operations.map((operation) => (operation === stale ? bad : operation)));
      expect(found).toContain(stale.id);
      expect(found?.length).toBeLessThanOrEqual(4);
    },
  );

  test('a chain of 500 swaps with unknown outcomes, followed by one read, is accepted', () => {
    const history = new History();
    for (let value = 1; value <= 500; value += 1) {
      const call: KvCall = { kind: 'cas', key: 'k', expected: value - 1 || null, value };
      history.unknown(history.call(0, call, value), 'timed out', value);
    }
    const read = history.call(1, { kind: 'read', key: 'k' }, 3000);
    history.ok(read, { kind: 'read', value: 500 }, 3001);
    expect(checkLinearizable(history.operations)).toBe(null);
  });
});

test('a history whose linearizability search exceeds its step limit is reported as undecided instead of passing', () => {
  const operations = parseHistory(`
      c0 |--|               write 1
      c0      |--|          write 2
      c1           |--|     read 2`);
  expect(checkLinearizable(operations, 1)).toEqual({ undecided: 'k', operations: 3 });
});

test('the linearizability checker reports a violation only at the end of the run', () => {
  const history = new History();
  const checker = new Linearizability(history);
  expect(checker.finish(100)).toBe(null);
  history.ok(history.call(3, { kind: 'read', key: 'k' }, 40), { kind: 'read', value: 1 }, 50);
  expect(new CheckerSet([checker]).observe({ atMs: 60, replica: 'n1', kind: 'wiped' })).toBe(null);
  expect(checker.finish(100)).toMatchObject({
    checker: 'linearizability',
    atMs: 50,
    message: expect.stringContaining('client 3 read 1 from k (operation 0, 40..50 ms)'),
  });
});

/**
 * Generates short histories with few distinct values, so that values recur, and with arbitrary outcomes. Most
 * are not linearizable, often for subtle reasons.
 */
const smallHistory = fc
  .array(
    fc.record({
      kind: fc.constantFrom('read' as const, 'write' as const, 'cas' as const),
      first: fc.constantFrom(null, 1, 2),
      value: fc.constantFrom(1, 2, 3),
      swapped: fc.boolean(),
      outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'unknown', 'failed', 'running'),
      from: fc.integer({ min: 0, max: 12 }),
      length: fc.integer({ min: 1, max: 6 }),
    }),
    { minLength: 1, maxLength: 7 },
  )
  .map((drafts): Operation[] => {
    const history = new History();
    const running = new Map<(typeof drafts)[number], Operation>();
    for (let at = 0; at <= 20; at += 1) {
      for (const draft of drafts) {
        const { kind, first, value, from } = draft;
        if (from !== at) continue;
        const key = 'k';
        const call: KvCall =
          kind === 'read'
            ? { kind, key }
            : kind === 'write'
              ? { kind, key, value }
              : { kind, key, expected: first, value };
        running.set(draft, history.call(0, call, at));
      }
      for (const draft of drafts) {
        const operation = running.get(draft);
        if (!operation || draft.from + draft.length !== at) continue;
        if (draft.outcome === 'unknown') history.unknown(operation, '', at);
        else if (draft.outcome === 'failed') history.failed(operation, '', at);
        else if (draft.outcome === 'ok') {
          const { kind, first, swapped } = draft;
          history.ok(
            operation,
            kind === 'read' ? { kind, value: first } : kind === 'write' ? { kind } : { kind, swapped },
            at,
          );
        }
      }
    }
    return [...history.operations];
  });

interface Compared {
  right: number;
  wrong: number;
}

function compare(operations: readonly Operation[], compared: Compared): void {
  const expected = linearizableByDefinition(operations);
  compared[expected ? 'right' : 'wrong'] += 1;
  const found = searchRegister(registerHistory(operations), 100_000);
  if (found === (expected ? 'linearizable' : 'not-linearizable')) return;
  expect.fail(`${found}: ${operations.map(describeOperation).join('; ')}`);
}

describe('the linearizability checker agrees with a brute-force search', () => {
  // The expected counts are the numbers of interval orders on a labelled set, because "returned before the
  // other was called" is an interval order.
  test.each([
    [1, 1],
    [2, 3],
    [3, 19],
    [4, 207],
    [5, 3451],
  ])(
    'on histories from a test generator that is verified to produce every interleaving (%i operations, %i interleavings)',
    (count, ways) => {
      const parts = Array.from({ length: count }, (_, at) => part(`write ${at}`));
      expect([...everyHistory(parts)]).toHaveLength(ways);
    },
  );

  test('on every history of up to three operations and two values', () => {
    const expectations = ['-', '1', '2'];
    const swaps = expectations.flatMap((expected) => [`cas ${expected} 1`, `cas ${expected} 2`]);
    const writes = ['write 1', 'write 2'];
    const parts = [
      ...expectations.map((value) => `read ${value}`),
      ...[...writes, ...swaps].flatMap((change) => [change, `${change}?`]),
      ...swaps.map((swap) => `${swap} no`),
    ].map(part);
    const compared = { right: 0, wrong: 0 };
    for (const count of [1, 2, 3]) {
      for (const chosen of choices(parts, count)) {
        for (const operations of everyHistory(chosen)) compare(operations, compared);
      }
    }
    expect(compared).toEqual({ right: 7_814, wrong: 17_975 });
  });

  // Three operations are too few for a value to block a refused compare-and-set, be overwritten, and be set
  // again.
  test('on every history of five operations that write a value twice and refuse a compare-and-set that expects it', () => {
    const others = ['write 1', 'write 1?', 'write 2', 'write 2?', 'read 2'];
    const swaps = ['cas 2 1', 'cas 2 1?', 'cas 2 1 no', 'cas 1 2?'];
    const write = part('write 2');
    const refused = part('cas 2 1 no');
    const compared = { right: 0, wrong: 0 };
    for (const chosen of choices([...others, ...swaps].map(part), 2)) {
      for (const operations of everyHistory([write, write, refused, ...chosen])) {
        compare(operations, compared);
      }
    }
    expect(compared).toEqual({ right: 25_459, wrong: 16_687 });
  });

  test('on 20,000 random histories of up to seven operations', async () => {
    const compared = { right: 0, wrong: 0 };
    await fc.assert(
      fc.property(smallHistory, (operations) => compare(operations, compared)),
      { numRuns: 20_000, seed: 1 },
    );
    expect(compared.right).toBeGreaterThan(1000);
    expect(compared.wrong).toBeGreaterThan(1000);
  });
});

test('the operations reported for a linearizability violation are non-linearizable by themselves, and become linearizable without any one of them', async () => {
  let contradictions = 0;
  await fc.assert(
    fc.property(smallHistory, (operations) => {
      const found = checkLinearizable(operations);
      if (found === null) return;
      if ('undecided' in found) throw new Error('a short history was undecided');
      contradictions += 1;
      // Consider only the history up to the last return in the contradiction, and ignore all other results.
      const until = Math.max(...found.operations.map(({ outcome }) => outcome?.sequence ?? 0));
      const bound = (core: readonly Operation[]): Operation[] =>
        operations.flatMap((operation) => {
          const { call, outcome, calledSequence } = operation;
          if (calledSequence > until) return [];
          if (outcome?.kind !== 'ok' || core.includes(operation)) return [operation];
          if (call.kind === 'read' || outcome.sequence > until) return [{ ...operation, outcome: null }];
          return [{ ...operation, call: { kind: 'write', key: 'k', value: call.value }, outcome: null }];
        });
      expect(linearizableByDefinition(bound(found.operations))).toBe(false);
      for (const removed of found.operations) {
        const rest = found.operations.filter((operation) => operation !== removed);
        expect(linearizableByDefinition(bound(rest))).toBe(true);
      }
    }),
    { numRuns: 3_000, seed: 1 },
  );
  expect(contradictions).toBeGreaterThan(100);
});
