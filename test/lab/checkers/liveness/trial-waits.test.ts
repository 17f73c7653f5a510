import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../../lab/index.ts';
import { TrialWaits } from '../../../../lab/worlds/checkers/liveness/trial-waits.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import { wrapExtension } from '../../../../src/node/negotiation/extension-message.ts';

const notice = wrapExtension({ topic: 'migration-trial', body: new Uint8Array() });
const heartbeat = { kind: 'Heartbeat' };

/** Returns the record of a follower that has received these messages from its leader, by their times. */
function after(messages: Record<number, object>, electionAt = 18_000): TrialWaits {
  const waits = new TrialWaits();
  const observe = (atMs: number, observation: object): void =>
    waits.observe({ atMs, replica: 'n2', kind: 'replica', observation: observation as Observation });
  const options = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300 };
  observe(0, {
    kind: 'step',
    state: { role: 'follower', now: 0, timers: { election: electionAt }, options },
  });
  for (const [atMs, message] of Object.entries(messages))
    observe(Number(atMs), { kind: 'received', envelope: { from: { id: 'n1' }, message } });
  return waits;
}

it.each([
  ['may wait for a leader that is silent after a notice', after({ 0: notice, 10: heartbeat }), 5000, true],
  ['may wait on after a late answer', after({ 0: notice, 1000: { kind: 'ProposeAnswer' } }), 5000, true],
  ['may not wait without a notice', after({ 0: heartbeat }), 5000, false],
  ['may not wait while notices keep arriving', after({ 0: notice, 4950: notice }), 5000, false],
  ['may not wait once the leader is back', after({ 0: notice, 1000: heartbeat }), 5000, false],
  ['may not wait beyond the documented time', after({ 0: notice }), 19_000, false],
  ['is not excused if its election is not postponed', after({ 0: notice }, 300), 5000, false],
])('a follower %s', (_, waits, nowMs, isWaiting) => {
  expect(waits.isWaiting('n2', nowMs)).toBe(isWaiting);
});

it.each([
  ['of a single replica during a long trial', 1, '3s..3s', ''],
  [
    'of followers whose leader is cut off during its trial',
    3,
    '200ms..200ms',
    '{at: 1100ms, for: 3s, partition: leader}',
  ],
])('no service is expected %s', async (_, replicas, takes, fault) => {
  const text = `
duration: 4200ms
cluster: {replicas: ${replicas}, election-timeout: 150ms..300ms, heartbeat: 50ms, hooks: {migration: {takes: ${takes}}}}
workload: {clients: 1, operations-per-second: 5, timeout: 300ms}
timeline: [{at: 0ms, upgrade: {on: all, do: deploy, version: 2}}, {at: 1s, upgrade: {on: leader, do: activate, version: 2}}, ${fault}]`;
  const result = await runScenario(parseScenario({ text, file: 'trial.yaml' }), { seed: 1 });
  expect(result.violation).toBeNull();
  // Without a trial, the limit would be 1,800 ms.
  expect(result.longestUnavailableMs).toBeGreaterThan(2500);
});
