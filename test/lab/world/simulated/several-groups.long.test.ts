import { describe, expect, it } from 'vitest';
import type { OtherGroup } from '../../../../lab/scenarios/features/hosts/other-group.ts';
import { features } from '../../../../lab/scenarios/features/list.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import type { WorldObservation } from '../../../../lab/worlds/checkers/checker.ts';
import { ScenarioRun } from '../../../../lab/worlds/world/scenario-run.ts';
import { CheckedCluster } from '../../../../lab/worlds/world/simulated/checked-cluster.ts';

async function play(text: string, seed = 1) {
  const scenario = parseScenario({ text, file: 'several-groups.yaml' });
  const killed: string[] = [];
  const observe = ({ kind, replica }: WorldObservation): void => {
    if (kind === 'crashed') killed.push(replica);
  };
  const run = new ScenarioRun(
    scenario,
    { observe },
    (hooks) => new CheckedCluster({ scenario, seed, features, ...hooks }),
  );
  await run.play();
  return { run, stage: run.stage, groups: run.stage.otherGroups as OtherGroup[], killed };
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

describe('a fault of one group', () => {
  const withFaults = (...steps: string[]): string =>
    'duration: 3s\ncluster: {groups: 3, election-timeout: 150ms..300ms, heartbeat: 50ms, snapshots: {entries: 5}}\n' +
    `workload: {operations-per-second: 10, timeout: 300ms}\ntimeline: [${steps.join(', ')}]`;
  const statusesOf = ({ cluster }: CheckedCluster, group: string) =>
    cluster.machineIds.map((id) => cluster.machine(id).nodeOf(group)?.status());

  it('closes only the selected replica, which returns as the same server', async () => {
    const { run, stage, killed } = await play(
      withFaults('{at: 1s, for: 1s, group: {name: g3, do: close, on: n3}}'),
    );
    expect([run.outcome.violation, killed]).toEqual([null, []]);
    const [first, third] = [statusesOf(stage, 'default'), statusesOf(stage, 'g3')];
    expect(third.map((one) => one?.boot)).toEqual([1, 1, 2]);
    expect(third.map((one) => one?.incarnation)).toEqual(first.map((one) => one?.incarnation));
  });

  it('removes the selected replica, which rejoins as a new server', async () => {
    const { run, stage } = await play(withFaults('{at: 1s, for: 1s, group: {name: g3, do: remove, on: n1}}'));
    expect(run.outcome.violation).toBeNull();
    const first = statusesOf(stage, 'default');
    const isSame = statusesOf(stage, 'g3').map((one, at) => one?.incarnation === first[at]?.incarnation);
    expect(isSame).toEqual([false, true, true]);
  });

  it('recreates a group only after a crashed host has removed it too, and retries the opens that fail', async () => {
    const { run, stage, groups } = await play(
      withFaults(
        '{at: 400ms, for: 1s, crash: n2}',
        '{at: 500ms, for: 100ms, group: {name: g3, do: recreate}}',
        '{at: 500ms, for: 2s, group: {name: g3, do: fail-snapshots, on: n1}}',
      ),
    );
    expect(run.outcome.violation).toBeNull();
    expect(groups.map(({ generation }) => generation)).toEqual([0, 1]);
    expect(groups[1]?.clients.history.operations[0]?.calledAtMs).toBeGreaterThan(
      run.outcome.injections[0]?.healedAtMs ?? Number.NaN,
    );
    expect(stage.cluster.machine('n1').groups.faultsOf('g3').failedOperations).toBeGreaterThan(2);
  });

  it.each([
    ['{name: g4, do: close}', /a group that exists/],
    ['{name: default, do: close}', /a group after the first/],
    ['{name: g2, do: recreate, on: n1}', /recreated on all hosts/],
  ])('is refused if it is %s', (fault, message) => {
    const text = withFaults(`{at: 1s, group: ${fault}}`);
    expect(() => parseScenario({ text, file: 'bad.yaml' })).toThrow(message);
  });
});
