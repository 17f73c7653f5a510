import { describe, expect, it } from 'vitest';
import type { WorldObservation } from '../../../../lab/checkers/checker.ts';
import { parseScenario } from '../../../../lab/scenario/parse.ts';
import { ScenarioRun } from '../../../../lab/world/scenario-run.ts';
import { CheckedCluster } from '../../../../lab/world/simulated/checked-cluster.ts';

async function play(text: string, seed = 1) {
  const scenario = parseScenario({ text, file: 'several-groups.yaml' });
  const killed: string[] = [];
  const observe = ({ kind, replica }: WorldObservation): void => {
    if (kind === 'crashed') killed.push(replica);
  };
  const run = new ScenarioRun(
    scenario,
    { observe },
    (hooks) => new CheckedCluster({ scenario, seed, ...hooks }),
  );
  await run.play();
  return { run, stage: run.stage, groups: run.stage.otherGroups, killed };
}

const restarts = `
duration: 14s
cluster: {groups: 4, snapshots: {entries: 50, keep-entries: 10}}
workload: {operations-per-second: 30}
timeline:
  - {at: 4s, for: 1s, crash: leader}
  - {at: 10s, for: 1s, crash: {on: all, power: true}}
`;

describe('a scenario with several Raft groups', () => {
  it('runs clients in every group, at a low rate in some, and serves them all after the faults', async () => {
    const { run, groups } = await play(restarts);
    expect(run.outcome.violation).toBeNull();
    const acknowledged = groups.map(({ clients }) => clients.history.counts().acknowledged);
    expect(acknowledged.map((count) => count > 200)).toEqual([false, true, false]);
    expect(Math.min(...acknowledged)).toBeGreaterThan(2);
    expect(run.outcome.operations.acknowledged).toBeGreaterThan(
      acknowledged.reduce((sum, count) => sum + count),
    );
  });

  it('spreads the leaders across machines, and lets idle groups quiesce (stop their heartbeats)', async () => {
    const { stage, groups } = await play('duration: 5s\ncluster: {groups: 3}');
    const leaders = [stage.cluster, ...groups.map(({ replicas }) => replicas)].map((one) => one.leader());
    expect(leaders).toEqual(['n1', 'n2', 'n3']);
    await stage.runUntil(stage.nowMs + 5_000, () => false);
    const { sent } = stage.cluster.network.stats();
    await stage.runUntil(stage.nowMs + 1_000, () => false);
    // Only host heartbeats remain: one in each direction between each pair of hosts, ten times per second.
    expect(stage.cluster.network.stats().sent - sent).toBeLessThanOrEqual(60);
  });

  it('reopens a replica whose state machine threw, without stopping the other groups', async () => {
    const { run, stage, killed } = await play(
      'duration: 9s\ncluster: {groups: 3}\nworkload: {operations-per-second: 10}\n' +
        'timeline: [{at: 2s, every: 1s, times: 5, state-machine: {on: n2, throw: 1}}]',
      2,
    );
    expect(run.outcome.violation).toBeNull();
    expect(stage.cluster.machine('n2').stateMachineFaults.thrown).toBe(5);
    // The process restarts only when the first group's state machine is the one that threw.
    expect(killed.length).toBeLessThan(5);
  });
});
