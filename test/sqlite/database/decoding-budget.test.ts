import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { candidatesOf } from '../../../src/sqlite/replica/trial-candidates.ts';

const codec = msgpackCodec();
const parts = {
  codec,
  versions: { active: { stateMachine: 1 } },
  sessions: { applied: { table: { nextExpiryMs: Number.POSITIVE_INFINITY } } },
};
const trial = {
  state: { hardState: { term: 1 }, log: { lastIndex: 0 } },
  stamp: { time: 0, seed: '00'.repeat(16) },
  now: 0,
};

/** Each command weighs 12 KiB for each of its values. */
function offerOf(valueCounts: readonly number[]) {
  const proposals = valueCounts.map((count) => ({
    kind: 'command',
    payload: codec.encode(Array(count).fill(Array(52).fill({}))),
  }));
  return { proposals, arrivedAt: 0 };
}

const waitingIn = (...offers) => candidatesOf(offers, trial, parts).map(({ mustWait }) => mustWait);

it('a trial ends before the command with which its decoded commands would exceed 16 MiB', () => {
  expect(waitingIn(offerOf([600, 600, 600, 600]))).toEqual([false, false, true]);
  expect(waitingIn(offerOf(Array(500).fill(1)))).toEqual(Array(500).fill(false));
});

it('a trial takes its first command whatever the size', () => {
  expect(waitingIn(offerOf([2000, 1]))).toEqual([false, true]);
});
