import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const scenario = `
duration: 2s
network: {tcp: {stalled-clients: 1}}
workload: {clients: 2, operations-per-second: 20, outside: half}
expect: {recovery-within: 30s}
`;

it.each([
  ['client-slot-leaked', 'connections-bounded', /counts 0 clients on \d+ connections/],
  ['stalled-client-kept', 'connections-bounded', /still holds \d+ bytes for stalled client 0/],
  ['shared-connection-left-open', 'connections-bounded', /client 0 has closed, but still has a connection/],
  ['split-header-misread', 'frames-intact', /rejected \d+ of its frames/],
])('the mutant %s violates %s', async (name, checker, message) => {
  const result = await firstViolation(await mutatedBuild(name), scenario, 3, checker);
  expect(result?.violation?.message).toMatch(message);
});

const longTimeouts = `
duration: 4s
cluster: {election-timeout: 1500ms..2s}
network: {tcp: {}}
workload: {clients: 1, operations-per-second: 5}
timeline:
  - {at: 1s, for: 2s, pause: follower}
`;

const pausedHandshakes = `
duration: 6s
network: {latency: 50ms, tcp: {resets: 5%, handshake-timeout: 500ms}}
workload: {clients: 1, operations-per-second: 5}
timeline:
  - {at: 0s, every: 1s, times: 5, for: 600ms, pause: follower}
`;

it.each([
  ['slow-connection-replaced', /began to replace a connection/, longTimeouts],
  ['timeout-overtakes-input', /although input had arrived/, pausedHandshakes],
])('the mutant %s violates connections-kept', async (name, message, text) => {
  const result = await firstViolation(await mutatedBuild(name), text, 3, 'connections-kept');
  expect(result?.violation?.message).toMatch(message);
});
