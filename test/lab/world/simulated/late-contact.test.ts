import { expect, test } from 'vitest';
import type { WorldObservation } from '../../../../lab/worlds/checkers/checker.ts';
import { LateContact } from '../../../../lab/worlds/world/simulated/late-contact.ts';

const event = (replica: string, observation: unknown): WorldObservation =>
  ({ atMs: 0, replica, kind: 'replica', observation }) as WorldObservation;
const opened = (id: string, incarnation: string, clusterId: string | null): WorldObservation =>
  event(id, { kind: 'opened', identity: { id, incarnation, clusterId } });
const heartbeat = event('n2', {
  kind: 'received',
  envelope: { from: { id: 'n1', incarnation: 'lost' }, to: { id: 'n2', incarnation: 'old' } },
});
const wiped: WorldObservation = { atMs: 0, replica: 'n1', kind: 'wiped' };
const released = opened('n2', 'new', null);

test.each([
  ['a restarted replica that a lost server contacts', [wiped, released, released, heartbeat], false, ['n2']],
  ['no replica that remembers its release', [wiped, released, heartbeat], false, []],
  ['no replica once an entry is committed', [wiped, released, released, heartbeat], true, []],
  ['no replica that a living server contacts', [released, released, heartbeat], false, []],
  ['no replica that was contacted before it gave up the cluster', [wiped, heartbeat, released], false, []],
])('the operator restarts %s', (_, events, commitsMeanwhile, expected) => {
  const restarted: string[] = [];
  const timers: (() => void)[] = [];
  let hasCommitted = false;
  const operator = new LateContact({
    hasCommitted: () => hasCommitted,
    schedule: (_delayMs, _label, callback) => timers.push(callback),
    restart: (id) => restarted.push(id),
  });
  for (const one of [opened('n1', 'lost', null), opened('n2', 'old', null), ...events]) operator.observe(one);
  hasCommitted = commitsMeanwhile;
  for (const timer of timers) timer();
  expect(restarted).toEqual(expected);
});
