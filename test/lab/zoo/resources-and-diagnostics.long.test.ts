import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

interface Parts {
  readonly duration?: string;
  readonly cluster?: string;
  readonly network?: string;
  readonly workload?: string;
  readonly step?: string;
  readonly expect?: string;
}

const scenarioOf = ({
  duration = '3s',
  cluster = '',
  network = '',
  workload = '',
  step = '',
  expect = '',
}: Parts): string => `
duration: ${duration}
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, ${cluster}}
network: {${network}}
workload: {clients: 2, operations-per-second: 10, timeout: 300ms, ${workload}}
timeline: [${step}]
expect: {recovery-within: 30s, ${expect}}`;

const sessions = { cluster: 'sessions: {timeout: 1s}', workload: 'sessions: true' };
const setUp = { workload: 'calls: {kinds: [set-up]}' };

it.each<[mutant: string, checker: string, message: RegExp, Parts]>([
  ['idle-session-never-expires', 'cluster-at-rest', /sessions that have not expired/, sessions],
  ['command-does-not-renew-its-session', 'session-lifetime', /had to last 750 ms/, sessions],
  [
    'slow-name-starves-others',
    'names-isolated',
    /because it waits for n3 and n3/,
    {
      network: 'tcp: {dns-timeout: 5s, handshake-timeout: 500ms, resets: 2%}',
      step: '{at: 0s, for: 3s, crash: n3}',
    },
  ],
  ['joined-frames-are-dropped', 'frames-intact', /in one chunk, but delivered/, { network: 'tcp: {}' }],
  [
    'checksum-omits-the-pieces',
    'frames-intact',
    /rejected \d+ of its frames/,
    { network: 'tcp: {}', workload: 'calls: {kinds: [large]}' },
  ],
  [
    'client-limit-is-ignored',
    'connections-bounded',
    /at most 2 were allowed/,
    { network: 'tcp: {client-connections: 2}', workload: 'outside: all, calls: {kinds: [visit]}' },
  ],
  [
    'unlisted-group-stays-quiescent',
    'quiescent-follower-wakes',
    /lost its follower/,
    { cluster: 'groups: 2' },
  ],
  [
    'connection-for-each-group',
    'connections-bounded',
    /can share them/,
    { cluster: 'groups: 2', network: 'tcp: {}', workload: 'outside: all' },
  ],
  [
    'removed-groups-pile-up',
    'hosts-at-rest',
    /keeps its metadata/,
    {
      cluster: 'groups: 3, segment: 1KiB, snapshots: {entries: 5, keep-entries: 0}',
      step: '{at: 1s, for: 200ms, group: {name: g3, do: recreate}}',
    },
  ],
  [
    'hosted-session-expires-early',
    'session-lifetime',
    /expired session \d+ after/,
    {
      cluster: 'groups: 4, sessions: {timeout: 2s}',
      workload: 'sessions: true, mix: {write: 1}',
      duration: '12s',
    },
  ],
  [
    'verify-calls-a-torn-write-damage',
    'recovery-drill',
    /reports a torn write/,
    { step: '{at: 500ms, burst: 10, drill: {on: all, do: verify}, every: 500ms, times: 4}' },
  ],
  [
    'thrown-value-hides-the-failure',
    'no-failure',
    /stopped: Cannot/,
    { step: '{at: 500ms, state-machine: {on: all, throw: 1}}' },
  ],
  [
    'client-stays-with-a-silent-leader',
    'avoids-silent-leader',
    /no follower served it/,
    { duration: '1s', workload: 'outside: all, calls: {kinds: [wait]}' },
  ],
  ['bootstrap-blames-the-first-member', 'names-the-cause', /had to say/, setUp],
  ['client-waits-for-a-replaced-cluster', 'names-the-cause', /cluster is replaced got timed-out/, setUp],
  [
    'invalid-change-is-not-refused',
    'names-the-cause',
    /^changeMembership/,
    { workload: 'calls: {kinds: [misuse]}' },
  ],
  [
    'hosted-node-gets-no-transport-events',
    'telemetry',
    /its node emitted no event/,
    { cluster: 'groups: 2', network: 'tcp: {}', expect: 'telemetry: true' },
  ],
])('the mutant %s violates %s', async (name, checker, message, parts) => {
  const result = await firstViolation(await mutatedBuild(name), scenarioOf(parts), 5, checker);
  expect(result?.violation?.message).toMatch(message);
});
