import { expect, it } from 'vitest';
import { parseScenario, runScenario, simulate } from '../../../lab/index.ts';
import { readDocument } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { generateScenario } from '../../../lab/kontiki-tests/fuzz/generate-scenario.ts';
import type { ScenarioDocument } from '../../../lab/scenarios/generators/document.ts';
import { withServiceableLimits } from '../../../lab/scenarios/generators/generate-limits.ts';
import type { Operation } from '../../../lab/worlds/workload/history.ts';
import { SteadyMajority } from '../../../lab/worlds/world/availability/steady-majority.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import type { ObservedReplicas } from '../../../lab/worlds/world/stage.ts';
import { sizes } from '../../../src/platform/sizes.ts';
import { counter } from '../simulate/machines.ts';

const random = SimulatedRandom.fromSeed(1);
const documents = Array.from({ length: 200 }, () => generateScenario(random));

it.each<[string, (document: ScenarioDocument) => boolean]>([
  ['tiny sizes', ({ cluster }) => cluster.sizes === 'tiny'],
  [
    'tiny sizes on hosts that compress',
    ({ cluster }) => cluster.sizes === 'tiny' && 'groups' in cluster && 'codec' in cluster,
  ],
  ['patient callers', ({ workload }) => 'patient' in workload],
  ['load through the recovery', ({ workload }) => workload.until === 'caught-up'],
  [
    'a lasting cut of single links among five members',
    (one) =>
      one.cluster.replicas === 5 &&
      'majority-serves-within' in one.expect &&
      one.timeline.some((step) => step.for === undefined && 'from' in Object(step.fault.partition)),
  ],
])('some generated scenarios have %s, and most do not', (_, has) => {
  const varied = documents.filter(has);
  expect(varied.some((one) => readDocument(one) !== null)).toBe(true);
  expect(varied.length).toBeLessThan(documents.length / 2);
});

it.each([
  ['10ms..30ms', '500ms'],
  ['20ms..40ms', '1s'],
])('with a latency of %s, the shortest generated lease is %s', (latency, ttl) => {
  const document = { cluster: {}, network: { latency }, workload: { coordination: { ttl: '500ms' } } };
  const { workload } = withServiceableLimits(document as unknown as ScenarioDocument);
  expect(workload.coordination).toEqual({ ttl });
});

it('small sizes change their own run, but no other run on the thread', async () => {
  const before = { ...sizes };
  const digestWith = async (setting: string) => {
    const text = `cluster: {sizes: ${setting}}\nnetwork: {tcp: {}}\nworkload: {clients: 2, outside: all, operations-per-second: 20, bursts: {every: 200ms}}\nduration: 500ms`;
    return (await runScenario(parseScenario(text), { seed: 1 })).digest;
  };
  const alone = [await digestWith('production'), await digestWith('small')];
  expect(sizes).toEqual(before);
  expect(alone[0]).not.toBe(alone[1]);
  expect(await Promise.all(['production', 'small'].map(digestWith))).toEqual(alone);
});

it('real code that runs between the events of a simulation keeps the production sizes', async () => {
  const simulation = new Simulation({ seed: 1 });
  const production = sizes.syncBatchBytes;
  simulation.sizes = { ...sizes, syncBatchBytes: 1 };
  const [inside, outside] = [new Set<number>(), new Set<number>()];
  for (let atUs = 0; atUs < 200; atUs += 1)
    simulation.schedule(atUs, 'an event', () => {
      inside.add(sizes.syncBatchBytes);
      setImmediate(() => outside.add(sizes.syncBatchBytes));
    });
  await simulation.run();
  expect([[...inside], [...outside]]).toEqual([[1], [production]]);
});

it("small sizes apply to a cluster of the user's state machine", async () => {
  const before = { ...sizes };
  const scenario = parseScenario('cluster: {sizes: small}\nduration: 1s');
  await simulate({ ...counter, scenario }, async (cluster) => {
    await cluster.client().propose(1);
    expect(sizes).not.toEqual(before);
  });
});

it('the load continues for a member that fell behind just before the faults ended', async () => {
  const scenario = parseScenario(`
cluster: {election-timeout: 2s..4s, members: [{}, {}, {apply-latency: 40ms}]}
workload: {clients: 1, operations-per-second: 10, mix: {write: 1}, until: caught-up}
duration: 1s
timeline: [{at: 800ms, partition: n3, burst: 30}]`);
  let operations: readonly Operation[] = [];
  const onOperations = (all: typeof operations) => {
    operations = all;
  };
  const { violation, injections } = await runScenario(scenario, { seed: 1, onOperations });
  expect(violation).toBeNull();
  expect(operations.at(-1)?.calledAtMs).toBeGreaterThan(Number(injections[0]?.healedAtMs) + 1000);
});

it('a member that has caught up meets a deadline that is shorter than the election timeout', async () => {
  const scenario = parseScenario(`
cluster: {election-timeout: 2s..4s}
workload: {clients: 2, operations-per-second: 10, until: caught-up}
duration: 5s
timeline: [{at: 100ms, crash: one follower}]
expect: {recovery-within: 1500ms}`);
  expect((await runScenario(scenario, { seed: 1 })).violation).toBeNull();
});

it('patient calls on a member that is cut off do not turn the pauses of the clients into outages', async () => {
  const scenario = parseScenario(`
cluster: {election-timeout: 150ms..300ms, heartbeat: 70ms}
workload: {clients: 1, operations-per-second: 1, timeout: 100ms, patient: {timeout: 1m}}
duration: 15s
timeline: [{at: 2s, partition: one follower}]`);
  const { violation, longestUnavailableMs } = await runScenario(scenario, { seed: 1 });
  expect(violation).toBeNull();
  expect(longestUnavailableMs).toBeLessThan(500);
});

it.each([
  ['40s', undefined],
  ['41s', true],
])('with a timeout of %s, the verdict on the causes of timeouts is %s', async (timeout, passed) => {
  const text = `workload: {operations-per-second: 10, patient: {timeout: ${timeout}}}\nduration: 1s`;
  const { checkers } = await runScenario(parseScenario(text), { seed: 1 });
  expect(checkers.find(({ name }) => name === 'timeouts-have-causes')?.passed).toBe(passed);
});

async function runPatiently(partitionS: number) {
  let operations: readonly Operation[] = [];
  const scenario = parseScenario(`
cluster: {election-timeout: 150ms..300ms, heartbeat: 50ms}
workload: {clients: 1, operations-per-second: 2, timeout: 300ms, patient: {timeout: 28s}}
duration: ${partitionS}s
timeline: [{at: 0s, partition: n3}]`);
  const onOperations = (all: typeof operations) => {
    operations = all;
  };
  const { violation } = await runScenario(scenario, { seed: 1, onOperations });
  const endingsAfter = (ms: number) =>
    operations.flatMap(({ calledAtMs, outcome }) =>
      outcome && outcome.atMs - calledAtMs > ms ? outcome.kind : [],
    );
  return { violation, endingsAfter };
}

it('the answer that a patient caller gets after a partition is part of the history', async () => {
  const { violation, endingsAfter } = await runPatiently(3);
  expect(violation).toBeNull();
  expect(endingsAfter(1000)).toContain('ok');
});

it('a patient call may time out on a member that is cut off', async () => {
  const { violation, endingsAfter } = await runPatiently(31);
  expect(violation).toBeNull();
  expect(endingsAfter(27_990)).toContain('failed');
});

it('the parser refuses patient callers of a service', () => {
  expect(() => parseScenario('workload: {service: {}, patient: {timeout: 1m}}\nduration: 1s')).toThrow(
    /only without `workload.service`/,
  );
});

it('an election across a cut link changes the majority, but not its health', () => {
  const voters = ['n1', 'n2', 'n3'].map((id) => ({ id, incarnation: id }));
  let world = { nowMs: 0, leader: '', down: '' };
  const replicas = {
    configurations: [{ voters, outgoing: [], learners: [] }],
    leader: () => world.leader,
    isHealthy: () => true,
    knowsAddressOf: () => true,
    areConnected: (...ends: string[]) => ends.includes('n3'),
  };
  const majority = new SteadyMajority(replicas as unknown as ObservedReplicas, {
    nowMs: () => world.nowMs,
    changeTimes: () => [],
    isHealthy: (id) => id !== world.down,
  });
  const sample = (next: typeof world) => {
    world = next;
    majority.sample();
    return [majority.members.join(), majority.sameHealthSinceMs];
  };
  expect(sample({ nowMs: 1, leader: 'n1', down: '' })).toEqual(['n1,n3', 1]);
  expect(sample({ nowMs: 2, leader: 'n2', down: '' })).toEqual(['n2,n3', 1]);
  expect(sample({ nowMs: 3, leader: 'n1', down: 'n2' })).toEqual(['n1,n3', 3]);
});
