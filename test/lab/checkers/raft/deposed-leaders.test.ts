import { expect, it } from 'vitest';
import { CheckerSet } from '../../../../lab/worlds/checkers/checker-set.ts';
import { DeposedLeaders } from '../../../../lab/worlds/checkers/raft/deposed-leaders.ts';
import type { RaftState } from '../../../../src/raft/state.ts';

const options = { electionTimeoutMaxMs: 300, checkQuorum: true };
const leading = (term: number, now: number, clockAnomalies = 0): RaftState =>
  ({
    role: 'leader',
    hardState: { term, votedFor: null },
    now,
    clockAnomalies,
    options,
  }) as unknown as RaftState;

it('the deposed-leaders checker reports a leader that keeps leading long after another leader was elected', () => {
  const checkers = new CheckerSet([new DeposedLeaders()]);
  const step = (replica: string, state: RaftState) =>
    checkers.observe({ kind: 'replica', replica, atMs: 7, observation: { kind: 'step', state } });
  expect(step('n1', leading(1, 0))).toBeNull();
  expect(step('n1', leading(1, 5_000))).toBeNull();
  expect(step('n2', leading(3, 0))).toBeNull();
  expect(step('n2', leading(3, 9_000))).toBeNull();
  // The deadline starts at the old leader's first step after the election, and restarts after a clock
  // anomaly.
  expect(step('n1', leading(1, 6_000))).toBeNull();
  expect(step('n1', leading(1, 6_600))).toBeNull();
  expect(step('n1', leading(1, 9_000, 1))).toBeNull();
  expect(step('n1', leading(1, 9_601, 1))).toEqual({
    checker: 'deposed-leaders',
    message: 'n1 still leads term 1, 600 ms after another leader was elected in term 3',
    atMs: 7,
  });
});

it('the deposed-leaders checker accepts a leader that briefly outlasts the election of another and then wins a later term', () => {
  const checkers = new CheckerSet([new DeposedLeaders()]);
  const step = (replica: string, state: RaftState) =>
    checkers.observe({ kind: 'replica', replica, atMs: 7, observation: { kind: 'step', state } });
  step('n1', leading(1, 0));
  step('n2', leading(2, 0));
  step('n1', leading(1, 100));
  expect(step('n1', leading(4, 5_000))).toBeNull();
  expect(step('n1', leading(4, 9_000))).toBeNull();
});
