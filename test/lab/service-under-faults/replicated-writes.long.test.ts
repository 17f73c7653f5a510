import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { bug, shop } from '../../definition/writes/shop.ts';
import { SHORT_LEASES, SMALL } from './small-runs.ts';

const machine = shop({
  commands: { bug, draw: () => `${randomUUID()} ${Date.now()}` },
  timers: { bug, ring: () => {} },
});
const test = (work, options = {}) =>
  serviceUnderFaults({
    ...SMALL,
    module: { machine },
    app: (cluster) => work(machine.bind(cluster.machine())),
    ...options,
  });

it("a seed repeats a handler's date and random id, and a refusal is no fault", async () => {
  const drawn = [];
  const work = async (calls) => {
    drawn.push(await calls.draw());
    await calls.refuse().catch(() => {});
  };
  await test(work);
  const first = drawn.splice(0);
  await test(work);
  expect(drawn).toEqual(first);
});

it.each([
  ['command', (calls) => calls.bug().catch(() => calls.add(1))],
  ['timer', (calls) => calls.later(['bug', '', 10])],
])('a %s that throws fails the test, although the application sees no error', (_, work) =>
  expect(test(work)).rejects.toThrow(/A handler of the state machine failed at shop.ts:\d+: a bug/),
);

it('a deploy may add a command and a timer', async () => {
  const reasons = [];
  const work = async (calls) => {
    // An application that let the refusal end it would never be ready, and would halt the deploy unless it became the leader.
    const onRefused = (error) => void reasons.push(error.reason);
    while ((await calls.draw().catch(onRefused)) === undefined) await sleep(200);
    await calls.later(['ring', '', 500]);
  };
  const previous = { module: { machine: shop() }, app: () => sleep(1) };
  await test(work, { ...SHORT_LEASES, instances: 3, previous });
  expect(reasons).toContain('unknown-command');
});
