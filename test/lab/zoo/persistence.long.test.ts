import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

function scenario(steps: string, persistence = ''): string {
  return `
name: planted
cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 20, keep-entries: 0}
  persistence: {${persistence}}
workload: {clients: 3, operations-per-second: 40, timeout: 300ms}
duration: 3s
timeline: [${steps}]
`;
}

const powerCuts = '{at: 500ms, for: 20ms, every: 600ms, times: 4, crash: {on: all, power: true}}';
const lagging = '{at: 500ms, for: 2s, crash: one follower}';

it.each([
  ['position-before-the-data', /which is skipped/, scenario(powerCuts)],
  ['position-after-the-data', /which is applied twice/, scenario(powerCuts)],
  ['sync-of-one-log-file', /is synced only up to/, scenario(lagging)],
  ['gap-between-batches', /which a command deleted/, scenario(powerCuts, 'damaged: 100%')],
])('the mutant %s is caught', async (mutant, message, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 3);
  expect(run?.violation?.message).toMatch(message);
});
