import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../../lab/index.ts';

async function run(text: string, seed = 1) {
  const result = await runScenario(parseScenario({ text, file: 'failover.yaml' }), { seed });
  expect(result.violation ?? null).toBeNull();
  return result;
}

it.each([
  ['external clients', 'outside: all'],
  ['commands and reads that followers forward', 'writes-at: each, reads-at: each, sessions: true'],
])('%s resume long before an election timeout when the leader is killed', async (_who, workload) => {
  await run(`
duration: 2s
network: {tcp: {}}
workload: {clients: 1, operations-per-second: 50, ${workload}}
timeline: [{at: 1s, for: 900ms, crash: leader}]
expect: {unavailable-at-most: 200ms}`);
});

it('a new cluster elects its leader as soon as it has listened for an existing one', async () => {
  const { leaders } = await run('{duration: 1s, network: {tcp: {reconnect: 50ms..1910ms}}}');
  const listensMs = 1910 + 500;
  expect(leaders[0]?.atMs).toBeGreaterThan(listensMs);
  expect(leaders[0]?.atMs).toBeLessThan(listensMs + 150);
});

it.each([1, 2])('a silent partition lasts as long with fast failover as without (seed %i)', async (seed) => {
  const outage = async (disabled: string) => {
    const text = `
duration: 3s
cluster: {failover: {disabled: ${disabled}}}
network: {tcp: {}}
workload: {clients: 1, operations-per-second: 20}
timeline: [{at: 500ms, for: 2s, partition: leader}]`;
    return (await run(text, seed)).leaders;
  };
  const leaderships = await outage('0%');
  expect(leaderships).toHaveLength(2);
  expect(leaderships).toEqual(await outage('100%'));
});
