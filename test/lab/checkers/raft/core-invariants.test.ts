import { expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { CoreInvariants } from '../../../../lab/worlds/checkers/raft/core-invariants.ts';
import { CheckedCluster } from '../../../../lab/worlds/world/simulated/checked-cluster.ts';
import type { RaftState } from '../../../../src/raft/state.ts';

const scenario = parseScenario({ text: 'duration: 1m', file: 'invariants.yaml' });

it('the core-invariants checker reports a queue that has lost count of its bytes', async () => {
  const checked = new CheckedCluster({
    scenario,
    seed: 1,
    observe: (world) => {
      if (world.kind === 'replica' && world.observation.kind === 'step')
        world.observation.proposals.held.bytes = 7;
    },
  });
  checked.cluster.start();
  await checked.runUntil(5_000, () => false);
  expect(checked.violation).toMatchObject({
    checker: 'core-invariants',
    message: expect.stringContaining('the held commands have 0 bytes, but count as 7'),
  });
});

it('the core-invariants checker reports an inconsistent Raft state when that replica next processes an input', async () => {
  const states = new Map<string, RaftState>();
  const checked = new CheckedCluster({
    scenario,
    seed: 1,
    observe: ({ kind, replica, ...world }) => {
      if (kind !== 'replica' || !('observation' in world) || world.observation.kind !== 'step') return;
      states.set(replica, world.observation.state);
    },
  });
  checked.cluster.start();
  await checked.runUntil(5_000, () => checked.cluster.leader() !== null);
  expect(checked.violation).toBeNull();
  expect(checked.results.map(({ name }) => name)).toContain(new CoreInvariants().name);
  const [follower = ''] = checked.cluster.replicas.filter((id) => id !== checked.cluster.leader());
  const state = states.get(follower);
  if (state === undefined) throw new Error('no step of the follower was observed');
  // Corrupt the state in a way that no other replica can observe.
  state.timers.heartbeat = state.now + 1e9;
  await checked.runUntil(checked.nowMs + 1_000, () => false);
  expect(checked.violation).toMatchObject({
    checker: 'core-invariants',
    message: expect.stringMatching(new RegExp(`^${follower}: only a leader sends heartbeats`)),
  });
});
