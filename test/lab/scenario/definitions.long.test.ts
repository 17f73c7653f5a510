import { describe, expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';

function scenarioOf(workload: string, { cluster = '', steps = '' } = {}) {
  return parseScenario(`
cluster: {election-timeout: 150ms..300ms, heartbeat: 50ms, ${cluster}}
workload: {clients: 1, operations-per-second: 5, ${workload}}
duration: 6s
timeline: [${steps}]`);
}

/** Returns the digest of a run that passes, and in which these checkers had something to judge. */
async function expectPassed(scenario, names: string[]): Promise<string> {
  const { violation, checkers, digest } = await runScenario(scenario, { seed: 1 });
  expect(violation).toBeNull();
  expect(checkers.map(({ name }) => name)).toEqual(expect.arrayContaining(names));
  return digest;
}

describe('tenants', () => {
  const checkers = ['heap-shared', 'migration-slots'];

  it('share no memory with an earlier run', async () => {
    const scenario = scenarioOf('tenants: {}', { steps: '{at: 1050ms, for: 1s, crash: all}' });
    expect(await expectPassed(scenario, checkers)).toBe(await expectPassed(scenario, checkers));
  });

  it.each([3, 6])('fill the largest heap with %i groups on a single host', async (groups) => {
    await expectPassed(
      scenarioOf(`tenants: {groups: ${groups}, heap: 64MiB}`, { cluster: 'replicas: 1' }),
      checkers,
    );
  });

  it('refuse a fault that needs an operator', () => {
    expect(() => scenarioOf('tenants: {}', { steps: '{at: 1s, for: 1s, wipe: n1}' })).toThrow(
      'only without `workload.tenants`',
    );
  });
});

describe('a definition in a service', () => {
  it.each(['commands', 'writes'])('replicates %s, and is watched through a failover', async (replicate) => {
    const service = `service: {alone: true, sql: false, clients: 1, definition: true, replicate: ${replicate}, watches: true}`;
    const scenario = scenarioOf(service, { steps: '{at: 2s, for: 1s, crash: leader of machine}' });
    await expectPassed(scenario, ['definition', 'watches', 'timers-on-time']);
  });

  it.each(['membership: {remove: n3}', 'delete-directory: {on: n3}'])(
    'may close the watches of a member after %s',
    async (fault) => {
      const service =
        'bursts: {every: 1s}, service: {alone: true, sql: false, definition: true, watches: true}';
      await expectPassed(scenarioOf(service, { steps: `{at: 2s, ${fault}}` }), ['watches']);
    },
  );

  it.each([
    ['watches: true', 'only with `workload.service.definition`'],
    ['definition: true, replicate: writes, heap: 40MiB', 'only without `workload.service.heap`'],
  ])('refuses %s', (settings, message) => {
    expect(() => scenarioOf(`service: {${settings}}`)).toThrow(message);
  });
});

it.each([
  ['the cluster has no quorum', { steps: '{at: 1s, for: 4s, crash: all followers}' }],
  ['the clocks are set back', { steps: '{at: 2s, for: 4s, clock: {on: all, offset: -3s}}' }],
  ['the clocks are slow', { steps: '{at: 1s, for: 5s, clock: {on: all, rate: 0.3}}' }],
  ['the leader has a backlog', { cluster: 'apply-latency: 40ms' }],
])('a late timer is no violation if %s', async (_, settings) => {
  await expectPassed(scenarioOf('definition: {replicate: writes}', settings), ['timers-on-time']);
});
