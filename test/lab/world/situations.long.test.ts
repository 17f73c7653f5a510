import { expect, it } from 'vitest';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import { CheckedCluster } from '../../../lab/worlds/world/simulated/checked-cluster.ts';

const scenario = (text: string): Scenario => parseScenario({ file: 'situations.yaml', text });

/** Runs a cluster under load for ten seconds. */
async function runUnderLoad(text: string) {
  const seen: WorldObservation[] = [];
  const checked = new CheckedCluster({
    scenario: scenario(`duration: 10s\n${text}`),
    seed: 4,
    observe: (observation) => seen.push(observation),
  });
  checked.cluster.start();
  await checked.runUntil(5_000, () => checked.cluster.leader() !== null);
  const baseMs = checked.nowMs;
  checked.clients.start();
  await checked.runUntil(baseMs + 10_000, () => false);
  expect(checked.violation).toBeNull();
  return { checked, baseMs, seen, operations: checked.clients.history.operations };
}

/** Counts the ReadIndex requests that followers sent to their leader. */
const readIndexRequests = (seen: readonly WorldObservation[]): number =>
  seen.filter(
    (world) =>
      world.kind === 'replica' &&
      world.observation.kind === 'sent' &&
      world.observation.envelope.message.kind === 'ReadIndexRequest',
  ).length;

it('with `reads-at: each`, clients read at each replica in turn', async () => {
  expect(readIndexRequests((await runUnderLoad('')).seen)).toBeLessThan(10);
  expect(readIndexRequests((await runUnderLoad('workload: {reads-at: each}')).seen)).toBeGreaterThan(100);
});

it("clients do not write during the workload's configured `quiet` periods, and write again afterwards", async () => {
  const { operations, baseMs } = await runUnderLoad('workload: {quiet: {at: 2s, for: 1s, every: 3s}}');
  const writtenIn = (fromMs: number, toMs: number): number =>
    operations.filter(
      ({ call, calledAtMs }) =>
        call.kind !== 'read' && calledAtMs >= baseMs + fromMs && calledAtMs < baseMs + toMs,
    ).length;
  expect([writtenIn(2_000, 3_000), writtenIn(5_000, 6_000), writtenIn(8_000, 9_000)]).toEqual([0, 0, 0]);
  expect(Math.min(writtenIn(0, 2_000), writtenIn(3_000, 5_000), writtenIn(6_000, 8_000))).toBeGreaterThan(50);
});

it('members can be added even though each commit takes longer than an election timeout', async () => {
  const text = `
duration: 12s
workload: {operations-per-second: 10, timeout: 5s}
timeline:
  - {at: 1s, for: 10s, disk: {on: [n2, n3], latency: 600ms..700ms}}
  - {at: 2s, membership: {add: [n4, n5]}}
cluster: {replicas: 3, spares: 2}
expect: {membership-within: 7s}`;
  expect((await runScenario(scenario(text), { seed: 4 })).violation).toBeNull();
});

it('when a scenario precedes a fault with a burst of writes, the writes are still in flight when the fault is injected', async () => {
  const { violation, operations, injections } = await runScenario(
    scenario('duration: 8s\ntimeline: [{at: 2s, for: 3s, burst: 200, partition: leader}]'),
    { seed: 4 },
  );
  expect(violation).toBeNull();
  expect(operations.attempted).toBeGreaterThan(700);
  // Most of the writes time out with an unknown outcome: the leader had appended them when it was
  // partitioned.
  expect(operations.unknown).toBeGreaterThan(100);
  expect(injections[0]?.atMs).toBeGreaterThan(2_000);
});

it('each leadership transfer to a follower results in a new leader', async () => {
  const { violation, leaders } = await runScenario(
    scenario('duration: 8s\ntimeline: [{at: 1s, every: 1s, times: 6, transfer-leadership: one follower}]'),
    { seed: 4 },
  );
  expect(violation).toBeNull();
  expect(leaders).toHaveLength(7);
  expect(leaders.filter(({ replica }, at) => replica === leaders[at - 1]?.replica)).toEqual([]);
});

it('membership changes that only update the metadata of members complete', async () => {
  const { violation, injections } = await runScenario(
    scenario(
      'duration: 8s\ntimeline: [{at: 1s, membership: {update: all}}, {at: 3s, membership: {update: n2}}]',
    ),
    { seed: 4 },
  );
  expect(violation).toBeNull();
  expect(injections.map(({ what }) => what)).toEqual([
    'membership: change the metadata of n1, n2, n3',
    'membership: change the metadata of n2',
  ]);
});

it('a slow state machine delays every write by the time it takes to apply a command, and delays reads too', async () => {
  const { operations } = await runUnderLoad(
    'cluster: {apply-latency: 30ms}\nworkload: {operations-per-second: 20, reads-at: each}',
  );
  const writes = operations.flatMap(({ call, calledAtMs, outcome }) =>
    call.kind !== 'read' && outcome?.kind === 'ok' ? [outcome.atMs - calledAtMs] : [],
  );
  expect(writes.length).toBeGreaterThan(50);
  expect(Math.min(...writes)).toBeGreaterThan(30);
  const reads = operations.flatMap(({ call, calledAtMs, outcome }) =>
    call.kind === 'read' && outcome?.kind === 'ok' ? [outcome.atMs - calledAtMs] : [],
  );
  expect(Math.max(...reads)).toBeGreaterThan(25);
});

it.each([
  ['hangs', '{at: 2s, for: 15s, state-machine: {on: leader, hang: true}}'],
  ['is slow', '{at: 2s, for: 5s, state-machine: {on: leader, latency: 100ms}}'],
  ['throws', '{at: 2s, state-machine: {on: leader, throw: 3}}'],
])('a cluster survives a state machine that %s', async (_how, step) => {
  const { violation, injections } = await runScenario(scenario(`duration: 20s\ntimeline: [${step}]`), {
    seed: 4,
  });
  expect(violation).toBeNull();
  expect(injections[0]?.what).toMatch(/^state machine: n\d /);
});

it('a run is undecided, and not violated, if the first leader is cut off before it has replicated the first log entry, and then has bit rot', async () => {
  const { violation, operations } = await runScenario(
    scenario(`
duration: 8s
cluster: {replicas: 5, snapshots: {entries: 24, keep-entries: 0}}
network: {latency: 5ms..20ms}
timeline:
  - {at: 0ms, for: 4s, partition: leader}
  - {at: 1s, disk: {on: n1, rot: blocks}}
  - {at: 2s, for: 500ms, crash: n1}
`),
    { seed: 6 },
  );
  expect(violation).toMatchObject({ checker: 'shows-something', undecided: true });
  expect(operations.acknowledged).toBeGreaterThan(100);
});
