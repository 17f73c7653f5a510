import { expect, it } from 'vitest';
import { staysWithinDrift } from '../../../../lab/model/scenario/checks/lease-checks.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { CheckerSet } from '../../../../lab/worlds/checkers/checker-set.ts';
import { LeaseExclusive } from '../../../../lab/worlds/checkers/raft/lease-exclusive.ts';
import { CheckedCluster } from '../../../../lab/worlds/world/simulated/checked-cluster.ts';
import type { RaftState } from '../../../../src/raft/state.ts';

const leaderOf = (term: number, promisedUntil: number): RaftState => {
  const member = (id: string) => ({ id, incarnation: id, address: id });
  const voters = [member('n1'), member('n2'), member('n3')];
  return {
    self: { ...member('n1'), boot: 1 },
    role: 'leader',
    hardState: { term, votedFor: null },
    now: 1_000,
    options: { clockDriftMaxRatio: 0.1 },
    leaseForfeited: false,
    configurations: [
      { index: 1, configuration: { id: '1.1', voters, outgoing: [], learners: [], retired: [] } },
    ],
    progress: voters.map((one) => ({ member: one, promisedUntil })),
  } as unknown as RaftState;
};

it('the lease-exclusive checker reports a leader whose lease is still valid after another leader was elected, even without a read', () => {
  const checkers = new CheckerSet([new LeaseExclusive()]);
  const step = (replica: string, state: RaftState, atMs = 7) =>
    checkers.observe({ kind: 'replica', replica, atMs, observation: { kind: 'step', state } });
  expect(step('n1', leaderOf(1, 1_400))).toBeNull();
  expect(step('n2', leaderOf(2, 1_400))).toBeNull();
  // The lease of n1 has expired, so it is harmless that n1 does not know of the new leader yet.
  expect(step('n1', leaderOf(1, 900))).toBeNull();
  // n1 was paused in the middle of a step, so its clock reading is stale.
  expect(step('n1', leaderOf(1, 1_400), 900)).toBeNull();
  expect(step('n1', leaderOf(1, 1_400), 900)).toBeNull();
  expect(step('n1', { ...leaderOf(1, 1_400), now: 1_001 }, 901)).toEqual({
    checker: 'lease-exclusive',
    message: 'n1 of term 1 still considers its read lease valid, but n2 leads term 2',
    atMs: 901,
  });
});

it('the lease-exclusive checker is enabled only if the clocks of the scenario stay within the configured drift bound', () => {
  const scenario = (declared: string, ...rates: number[]) =>
    parseScenario({
      text: [
        'duration: 10s',
        `cluster: {clock-drift: ${declared}}`,
        'timeline:',
        ...rates.map((rate, at) => `  - {at: 1s, for: 2s, clock: {on: n${at + 1}, rate: ${rate}}}`),
      ].join('\n'),
      file: 'clocks.yaml',
    });
  const isEnabled = (...given: Parameters<typeof scenario>): boolean => {
    const one = scenario(...given);
    const enabled = new CheckedCluster({ scenario: one, seed: 1 }).results.map(({ name }) => name);
    expect(enabled.includes('lease-exclusive')).toBe(
      staysWithinDrift(one.timeline, one.cluster.clockDriftPerMille ?? 0),
    );
    return enabled.includes('lease-exclusive');
  };
  expect(isEnabled('10%', 0.95, 1.05)).toBe(true);
  expect(isEnabled('10%', 0.92, 1.08)).toBe(false);
  expect(isEnabled('20%', 0.9, 1.1)).toBe(true);
  expect(isEnabled('10%', 0.2)).toBe(false);
});
