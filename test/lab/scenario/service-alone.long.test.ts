import { parseScenario, runScenario } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { mutatedBuild } from '../zoo/mutated-build.ts';

const textOf = (service: string, rest: string): string =>
  `workload: {clients: 2, operations-per-second: 10, service: {alone: true, jobs: false, ${service}}}\n${rest}`;
const run = (service: string, rest: string) => runScenario(parseScenario(textOf(service, rest)), { seed: 1 });

it("the report and `expect` describe a service's group sql, and a selector can name another", async () => {
  const { leaders, injections, violation, longestUnavailableMs } = await run(
    '',
    `duration: 3s
timeline:
  - {at: 0s, for: 1ms, pause: leader of default}
  - {at: 100ms, transfer-leadership: one follower}
  - {at: 700ms, for: 1ms, pause: leader of default}
  - {at: 1s, for: 1s, pause: leader of sql}
expect: {unavailable-at-most: 300ms}`,
  );
  const [before, successor, after, paused] = injections.map(({ on }) => on[0]);
  expect(after).toBe(before);
  expect([paused, leaders[1]?.replica]).toEqual([successor, successor]);
  expect(longestUnavailableMs).toBeGreaterThan(300);
  expect(violation?.checker).toBe('unavailable-at-most');
});

it('a replaced machine returns over TCP, while a client runs on a machine of its own', async () => {
  const { violation, checkers, injections } = await run(
    'sql: false, clients: 1, clients-on: n5',
    `cluster: {spares: 2}
network: {tcp: {}}
duration: 5s
timeline:
  - {at: 0s, for: 4s, close: n3}
  - {at: 500ms, membership: {replace: {n3: n4}}}
  - {at: 1s, for: 1s, partition: n5}`,
  );
  expect(violation).toBeNull();
  expect(injections).toHaveLength(3);
  expect(checkers.map(({ name }) => name)).toEqual(
    expect.arrayContaining([
      'linearizability',
      'election-safety',
      'membership',
      'frames-intact',
      'service-recovers',
    ]),
  );
});

it.each([
  [
    'service-stays-ready',
    'probes-truthful',
    'probes: true',
    'duration: 11s\ntimeline: [{at: 0s, for: 10s, partition: n3}]',
  ],
  ['service-stays-unready', 'probes-truthful', 'probes: true', 'duration: 6s'],
  [
    'service-ignores-isolate',
    'no-failure',
    'machine: true, isolate: true',
    'duration: 2s\ntimeline: [{at: 0s, state-machine: {on: n3, throw: 1}}]',
  ],
  ['memory-guard-ignores-peers', 'memory-guarded', 'heap: 32MiB', 'duration: 1s'],
])('the mutant %s violates %s', async (mutant, checker, settings, rest) => {
  const service = `sql: false, ${settings}`;
  const build = await mutatedBuild(mutant);
  expect((await run(service, rest)).violation).toBeNull();
  const { violation } = await build.runScenario(build.parseScenario(textOf(service, rest)), { seed: 1 });
  expect(violation?.checker).toBe(checker);
});

it.each([
  ['a hung writer', 'sql: true', '{}', 'hang: {on: n2}'],
  ['a lost leader', 'sql: false', '{election-timeout: 10s..12s}', 'partition: one follower'],
])('a member may stay ready until its timeout for %s', async (_, sql, cluster, fault) => {
  const rest = `cluster: ${cluster}\nduration: 12s\ntimeline: [{at: 1s, for: 11s, ${fault}}]`;
  expect((await run(`probes: true, ${sql}`, rest)).violation).toBeNull();
});

it('a surge reaches callers on a spare, and the load does not wait for callers that have crashed', async () => {
  const { violation, withoutEffect } = await run(
    'clients: 1, clients-on: n4, load: {writes-per-second: 10, cost: 100ms, timeout: 70s}',
    `cluster: {spares: 1}
duration: 2s
timeline:
  - {at: 1s, for: 500ms, surge: {on: all, times: 2}}
  - {at: 1s, for: 500ms, surge: {on: n3, times: 2}}
  - {at: 1500ms, for: 100ms, crash: n4}`,
  );
  expect(violation).toBeNull();
  expect(withoutEffect).toMatchObject([{ on: ['n3'], why: 'no caller of the load runs there' }]);
});

it('a leader commits quickly only if a majority is in its region', async () => {
  const medianMs = async (regions: string): Promise<number> => {
    const text = `network: {latency: 1ms..100ms, regions: ${regions}}\nworkload: {operations-per-second: 10}\nduration: 2s`;
    return (await runScenario(parseScenario(text), { seed: 1 })).latencies.medianMs;
  };
  expect(await medianMs('[n3]')).toBeLessThan(30);
  expect(await medianMs('[n2, n3]')).toBeGreaterThan(100);
});

it.each([
  ['sql: false', 'timeline: [{at: 0s, crash: leader of sql}]', 'a group that the service has'],
  ['', 'timeline: [{at: 0s, state-machine: {on: n1, throw: 1}}]', 'only with `workload.service.machine`'],
  ['clients: 1, clients-on: n4', '', 'replicas or spares'],
  ['disks: []', '', 'at least one size'],
  ['sql: false, disks: [2MiB]', '', 'only with `workload.service.sql`'],
  ['heap: 32MiB, disks: [2MiB]', '', 'only without `workload.service.disks`'],
  ['heap: 1GiB', '', 'at most 128MiB'],
  ['', 'cluster: {apply-latency: 5ms}', 'only with `workload.service.machine`'],
  ['', 'cluster: {failover: {disabled: 50%}}', 'only without `workload.service.alone`'],
  ['', 'network: {regions: [[n1, n2], [n2]]}', 'each in one region'],
])('a service with {%s} and {%s} is refused', (service, rest, message) => {
  expect(() => parseScenario(textOf(service, `duration: 1s\n${rest}`))).toThrow(message);
});

describe('a ready client that cannot reach the leader of sql', () => {
  const service = 'probes: true, clients: 1, clients-on: n4';
  const cutOff = `cluster: {spares: 1}
duration: 12s
timeline:
  - {at: 0s, for: 12s, partition: {on: n4, from: leader of sql}}`;

  it('may fail its SQL calls while no follower serves them', async () => {
    const hangs = '\n  - {at: 0s, for: 12s, hang: {on: all followers, process: writer}}';
    expect((await run(service, cutOff + hangs)).violation).toBeNull();
  });

  it('violates probes-truthful if it fails them while a follower serves', async () => {
    const build = await mutatedBuild('service-client-needs-the-sql-leader');
    const { violation } = await build.runScenario(build.parseScenario(textOf(service, cutOff)), { seed: 1 });
    expect(violation?.message).toMatch(/client-1 is ready, but has failed every call to group sql/);
  });
});
