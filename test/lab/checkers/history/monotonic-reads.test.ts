import { expect, it } from 'vitest';
import { checkLinearizable } from '../../../../lab/worlds/checkers/history/linearizability.ts';
import { MonotonicReads } from '../../../../lab/worlds/checkers/history/monotonic-reads.ts';
import { History, type KvCall, type KvResult } from '../../../../lab/worlds/workload/history.ts';

type Step = readonly [client: number, call: KvCall, result: KvResult];

/** A write that takes effect at the log index that equals its value. */
const write = (client: number, key: string, value: number): Step => [
  client,
  { kind: 'write', key, value },
  { kind: 'write', index: value },
];
const read = (client: number, key: string, value: number | null): Step => [
  client,
  { kind: 'read', key, isLocal: true },
  { kind: 'read', value },
];
const failedCas: Step = [
  1,
  { kind: 'cas', key: 'x', expected: 9, value: 3 },
  { kind: 'cas', swapped: false, index: 3 },
];

function historyOf(steps: readonly Step[]): History {
  const history = new History();
  for (const [client, call, result] of steps) history.ok(history.call(client, call, 0), result, 0);
  return history;
}

const twoWrites = [write(0, 'x', 1), write(0, 'x', 2)];

it.each<[string, Step[], boolean]>([
  ['a stale read by a client that has seen nothing newer', [read(1, 'x', 1), read(1, 'x', 2)], false],
  ['a stale read after another client has seen more', [read(2, 'x', 2), read(1, 'x', null)], false],
  ['an unchanged value after a failed compare-and-set', [failedCas, read(1, 'x', 2)], false],
  ['a value whose write was not acknowledged', [read(1, 'x', 2), read(1, 'x', 7)], false],
  ['an older value after a newer one', [read(1, 'x', 2), read(1, 'x', 1)], true],
  ['the empty state after a value', [read(1, 'x', 1), read(1, 'x', null)], true],
  ["a read that misses the client's own write", [read(0, 'x', 1)], true],
  ['an older value after a failed compare-and-set', [failedCas, read(1, 'x', 1)], true],
  [
    'an older value after a later write of another key',
    [write(0, 'y', 3), read(1, 'y', 3), read(1, 'x', 1)],
    true,
  ],
])('the monotonic-reads checker judges %s', (_name, steps, isViolation) => {
  expect(new MonotonicReads(historyOf([...twoWrites, ...steps])).finish() !== null).toBe(isViolation);
});

it('the linearizability checker ignores local reads, and only those', () => {
  const stale: Step = [1, { kind: 'read', key: 'x' }, { kind: 'read', value: 1 }];
  expect(checkLinearizable(historyOf([...twoWrites, read(1, 'x', 1)]).operations)).toBeNull();
  expect(checkLinearizable(historyOf([...twoWrites, stale]).operations)).not.toBeNull();
});
