import { afterEach, expect, it, vi } from 'vitest';
import { type FaultStep, parseScenario, simulate } from '../../../lab/index.ts';
import { conductCheckers } from '../../../lab/worlds/checkers/conduct-checkers.ts';
import { premiseCheckers } from '../../../lab/worlds/checkers/scenario-checkers.ts';
import { RaftNode } from '../../../src/index.ts';
import { counter } from './machines.ts';

afterEach(() => void vi.restoreAllMocks());

it("each of the fuzzer's premise and conduct checkers observes a script", async () => {
  const scenario = parseScenario('duration: 1s');
  const spies = [...premiseCheckers(scenario, null as never), ...conductCheckers(scenario, () => null)].map(
    (checker) => ({ name: checker.name, spy: vi.spyOn(Object.getPrototypeOf(checker), 'observe') }),
  );
  await simulate(counter, (cluster) => cluster.client().read());
  expect(spies.filter(({ spy }) => spy.mock.calls.length === 0).map(({ name }) => name)).toEqual([]);
});

it('a node that reports a failure for a command that can still commit fails the script', async () => {
  const { propose } = RaftNode.prototype;
  vi.spyOn(RaftNode.prototype, 'propose').mockImplementation(function (...given) {
    return propose.apply(this, given).catch(() => Promise.reject({ outcomeKnown: true }));
  });
  const run = simulate(counter, async (cluster) => {
    const leader = await cluster.leader();
    cluster.inject({ partition: 'leader' });
    await leader.propose(7, { timeoutMs: 50 }).catch(() => {});
    await cluster.leader();
  });
  await expect(run).rejects.toThrow(/failure-is-final failed: .*propose\(7\)/);
});

it.each<FaultStep>([{ pause: 'leader' }, { suspend: 'leader' }, { clock: { on: 'all followers', rate: 2 } }])(
  'the checkers that measure time allow for %j',
  async (step) => {
    await simulate(counter, async (cluster) => {
      cluster.inject({ ...step, for: '2s' });
      cluster.inject({ partition: 'leader', for: '2s' });
      await cluster.sleep(2500);
      expect(await cluster.client().propose(1)).toBe(1);
    });
  },
);
