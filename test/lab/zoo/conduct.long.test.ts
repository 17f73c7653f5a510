import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const scenario = (steps: string, cluster = ''): string => `
duration: 1s
cluster: {election-timeout: 150ms..300ms, heartbeat: 40ms, ${cluster}}
workload: {clients: 1, keys: 1, operations-per-second: 20, timeout: 300ms, calls: {per-second: 1, kinds: [wait]}}
timeline: [${steps}]`;

it.each([
  ['timeout-now-is-ignored', 'messages-handled', /TimeoutNow .* did not campaign/, scenario('')],
  ['commit-waits-for-a-heartbeat', 'serves-promptly', /never succeeded within 20 ms/, scenario('')],
  [
    'quorum-timer-is-not-set',
    'timers-fire',
    /its quorum timer/,
    scenario('{at: 100ms, for: 500ms, partition: leader}'),
  ],
  [
    'one-entry-per-message',
    'message-sizes',
    /that fit in one/,
    scenario('{at: 100ms, for: 200ms, burst: 100, pause: one follower}', 'limits: {message: 1KiB}'),
  ],
  [
    'lost-leader-is-not-reported',
    'reports-agree',
    /leader after a reopening/,
    scenario('{at: 100ms, disk: {on: one follower, fail: sync, times: 1}}'),
  ],
  [
    'snapshots-are-not-counted',
    'reports-agree',
    /raft_snapshots_taken_total is 0/,
    scenario('', 'snapshots: {entries: 5}'),
  ],
])('the mutant %s violates %s', async (mutant, checker, message, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 5, checker);
  expect(run?.violation?.message).toMatch(message);
});
