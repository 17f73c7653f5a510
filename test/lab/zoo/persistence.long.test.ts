import { expect, it } from 'vitest';
import * as ownBuild from '../../../lab/index.ts';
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
const unmounted = '{at: 500ms, for: 2s, unmount: all}';
const restored = '{at: 1s, drill: {on: leader, do: restore}}';
const damagedFollowers = `
name: planted
cluster: {replicas: 3, election-timeout: 150ms..300ms, heartbeat: 30ms, snapshots: {entries: 3, keep-entries: 0}}
workload: {clients: 1, operations-per-second: 40, timeout: 300ms}
duration: 4s
timeline:
  - {at: 500ms, for: 200ms, crash: all followers}
  - {at: 501ms, disk: {on: all followers, rot: snapshots, places: all}}
  - {at: 600ms, for: 3s, unmount: leader}
`;

it('followers that lost their snapshots recover once the leader has its volume again', async () => {
  expect(await firstViolation(ownBuild, damagedFollowers, 3)).toBeFalsy();
});

it.each([
  ['position-before-the-data', /which is skipped/, scenario(powerCuts)],
  ['position-after-the-data', /which is applied twice/, scenario(powerCuts)],
  ['sync-of-one-log-file', /is synced only up to/, scenario(lagging)],
  ['gap-between-batches', /which a command deleted/, scenario(powerCuts, 'damaged: 100%')],
  ['orphan-discarded-at-open', /deleted its stored state, which held the last copy/, scenario(unmounted)],
  ['orphan-counts-as-empty', /bootstrapped a new cluster, although/, scenario(unmounted)],
  ['discard-instead-of-quarantine', /deleted its stored state, which held the last copy/, scenario(restored)],
  ['restore-over-another-cluster', /deleted its stored state, which held the last copy/, scenario(restored)],
  ['damaged-log-counts-as-empty', /no operation called after the last fault/, damagedFollowers],
  [
    'rolled-back-storage-is-wiped',
    /instead of quarantining it/,
    scenario('{at: 500ms, for: 1s, old-volume: {on: n3}}'),
  ],
  [
    'quarantine-loses-the-identity',
    /its quarantined copies can be read only up to entry 0/,
    scenario('{at: 500ms, for: 1s, old-volume: {on: n3}}'),
  ],
])('the mutant %s is caught', async (mutant, message, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 3);
  expect(run?.violation?.message).toMatch(message);
});
