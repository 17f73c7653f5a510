import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const withFaults = (...steps: string[]): string => `
duration: 3s
cluster: {groups: 3, election-timeout: 150ms..300ms, heartbeat: 30ms, snapshots: {entries: 5}, sessions: {timeout: 20s}}
workload: {clients: 2, operations-per-second: 10, timeout: 300ms, sessions: true}
timeline: [${steps.join(', ')}]`;

const onThird = (action: string): string => `{at: 1s, for: 1s, group: {name: g3, do: ${action}}}`;

it.each([
  {
    mutant: 'unreadable-snapshot-fails-all-groups',
    scenario: withFaults(onThird('fail-snapshots')),
    checker: 'groups-isolated',
    message: /the storage of n\d failed/,
  },
  {
    mutant: 'closed-group-disconnects-the-others',
    scenario: withFaults(onThird('close')),
    checker: 'groups-isolated',
    message: /started an election/,
  },
  {
    mutant: 'recreated-group-gets-its-old-identity',
    scenario: withFaults(onThird('recreate')),
    checker: 'fresh-replica',
    message: /^g3: .* old incarnation/,
  },
  {
    mutant: 'quiescent-follower-never-wakes',
    // A power loss is not reported to the peers, so only the missing heartbeats can wake them.
    scenario: withFaults('{at: 900ms, for: 2s, crash: {on: n2, power: true}}'),
    checker: 'quiescent-follower-wakes',
    message: /^g2: .* lost its leader, n2/,
  },
  {
    mutant: 'removed-group-keeps-its-files',
    scenario: withFaults(onThird('recreate')),
    checker: 'hosts-at-rest',
    message: /snapshot folder of the removed log 'g3'/,
  },
  {
    mutant: 'idle-session-keeps-group-awake',
    scenario: withFaults(),
    checker: 'hosts-at-rest',
    message: /no session expired/,
  },
])('the $checker checker detects the host bug $mutant', async ({ mutant, scenario, checker, message }) => {
  const run = await firstViolation(await mutatedBuild(mutant), scenario, 5, checker);
  expect(run?.violation?.message).toMatch(message);
  expect(run?.checkers).toContainEqual(expect.objectContaining({ name: checker, passed: false }));
});
