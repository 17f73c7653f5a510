import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

interface Parts {
  readonly cluster?: string;
  readonly network?: string;
  readonly workload?: string;
  readonly step?: string;
  readonly expect?: string;
}

const scenarioOf = ({ cluster = '', network = '', workload = '', step = '', expect = '' }: Parts): string => `
duration: 3s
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
    /lost its follower, n3/,
    { cluster: 'groups: 2', step: '{at: 700ms, for: 2s, group: {name: g2, do: close, on: n3}}' },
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
