import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { Timeline } from '../../../lab/worlds/world/timeline.ts';

/** Plays steps in a world that has no leader until `electedAtMs`, and returns the written times of the steps as they begin. */
function orderOf(timesMs: readonly number[], electedAtMs: number, healedAtMs = 20_000): number[] {
  const steps = timesMs.map((atMs) => `{at: ${atMs}ms, transfer-leadership: one follower}`);
  const events: { atMs: number; callback: () => void }[] = [];
  const begun: number[] = [];
  const ids = ['n1', 'n2'];
  let nowMs = 0;
  const timeline = new Timeline({
    world: {
      replicas: ids,
      machineIds: ids,
      leader: () => (nowMs < electedAtMs ? null : 'n1'),
      transferLeadership() {},
    },
    nowMs: () => nowMs,
    schedule: (delayMs, _label, callback) => events.push({ atMs: nowMs + delayMs, callback }),
    onInject: ({ step }) => begun.push(step.atMs),
    onMissed: (step) => begun.push(-step.atMs),
  });
  events.push({ atMs: healedAtMs, callback: () => timeline.healAll() });
  timeline.start(parseScenario(`duration: 20s\ntimeline: [${steps.join(', ')}]`).timeline);
  while (events.length > 0) {
    const next = events.sort((a, b) => a.atMs - b.atMs).shift();
    nowMs = next.atMs;
    next.callback();
  }
  return begun;
}

it('steps that wait for a leader begin in their order, whenever it is elected', () => {
  const timesMs = [100, 203, 300, 307, 505];
  for (let electedAtMs = 490; electedAtMs < 520; electedAtMs += 1)
    expect(orderOf(timesMs, electedAtMs)).toEqual(timesMs);
});

it('a step that has given up waiting for a leader does not begin with a later one', () => {
  expect(orderOf([100, 5000], 12_000)).toEqual([-100, 5000]);
});

it('a step that waits for a leader does not begin once the faults have been healed', () => {
  expect([orderOf([100], 500, 400), orderOf([100], 500, 600)]).toEqual([[-100], [100]]);
});
