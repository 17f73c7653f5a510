import { once } from 'node:events';
import { setTimeout as delay, setInterval as ticks } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { afterEach, expect, it, vi } from 'vitest';
import { simulate } from '../../../lab/index.ts';
import { counter } from './machines.ts';

const single = { ...counter, replicas: 1 };
const inPackage = (source: string) => runInThisContext(source, '/app/node_modules/some/index.js');
const later = inPackage('(callback, ms) => setTimeout(callback, ms)');
/** A script that returns at once is followed by less simulated time than this. */
const SOON_MS = 200;

afterEach(() => void vi.useRealTimers());

/** Runs a script that passes a callback to a package, and returns the value with which that callback is called. */
async function calledAfterScript<Value>(script: (done: (value?: Value) => void, cluster) => unknown) {
  let done: (value?: Value) => void = () => {};
  let hasSettled = false;
  const called = new Promise((resolve, reject) => {
    done = (value) => (hasSettled ? resolve(value) : reject(new Error('called during the test')));
  });
  await simulate(single, async (cluster) => void script(done, cluster));
  hasSettled = true;
  return called;
}

it.each([
  ['a timeout', '(done, ms) => setTimeout(done, ms)'],
  ['an immediate', '(done) => setImmediate(done)'],
  [
    'an interval',
    '(done, ms) => { let n = 0; const t = setInterval(() => ++n === 2 && done(clearInterval(t)), ms) }',
  ],
  ['a promise', '(done, ms, { delay }) => delay(ms).then(done)'],
  [
    'an iterator',
    'async (done, ms, { ticks }) => { let n = 0; for await (const _ of ticks(ms)) if (++n === 2) return done() }',
  ],
  ['a signal', '(done, ms, { once }) => once(AbortSignal.timeout(ms), "abort").then(done)'],
])('%s of a package continues in real time after the test', async (_, source) => {
  await calledAfterScript((done) => inPackage(source)(done, SOON_MS, { delay, ticks, once }));
});

it('the timer of a package continues under fake timers, and after a test that has failed', async () => {
  vi.useFakeTimers();
  await new Promise((resolve, reject) => {
    simulate(single, async () => {
      later(resolve, SOON_MS);
      throw new Error('a slip');
    }).then(reject, () => {});
  });
});

it("a timer does not continue if it is the script's own, has fired, or is cleared", async () => {
  const [never, onlyOnce] = [vi.fn(), vi.fn()];
  let handle: NodeJS.Timeout | undefined;
  const last = new Promise((resolve) => {
    const test = simulate(single, async (cluster) => {
      later(onlyOnce, 1);
      await cluster.sleep(10);
      setTimeout(never, 1);
      inPackage('(call) => call()')(() => setTimeout(never, 1));
      clearTimeout(later(never, 1));
      handle = later(never, SOON_MS);
      later(resolve, 2 * SOON_MS);
    });
    void test.then(() => clearTimeout(handle));
  });
  await last;
  expect([never.mock.calls.length, onlyOnce.mock.calls.length]).toEqual([0, 1]);
});

it('the timer of a package waits for the last seed, and does not keep the process alive', async () => {
  const referenced = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
  const callback = vi.fn();
  const handles: NodeJS.Timeout[] = [];
  await simulate(
    { ...single, runs: 20 },
    async () => void handles.push(later(callback, 1), later(callback, 1e6)),
  );
  expect(callback).not.toHaveBeenCalled();
  const before = referenced();
  for (const handle of handles) clearTimeout(handle);
  expect(referenced()).toBe(before);
});

it('the calls of such a timer on the ended cluster never settle, and throw nothing', async () => {
  const settled = vi.fn();
  const calls = await calledAfterScript<() => unknown>((done, cluster) => {
    const [client, node] = [cluster.client(), cluster.node('n1')];
    const fault = client.cutOff();
    later(async () => {
      for (const target of [client, node, cluster.client()]) {
        const subscription = target.subscribe('events');
        for (const call of [target.propose(1), target.read(), target.close(), subscription.next()])
          call.then(settled, settled);
        subscription.close();
        target.loseAnswer();
        target.cutOff().heal();
      }
      for (const call of [cluster.leader(), cluster.sleep(1), cluster.skip(1), node.snapshot()])
        call.then(settled, settled);
      fault.heal();
      await delay(1);
      done([node.status(), cluster.inject({ crash: 'n1' }).on]);
    }, SOON_MS);
  });
  expect(calls).toEqual([null, []]);
  expect(settled).not.toHaveBeenCalled();
});

it('such a timer sees the real clock, even while another test runs', async () => {
  const beganAt = Date.now();
  let seenAt = 0;
  await simulate(single, async () => void later(() => (seenAt = Date.now()), SOON_MS));
  while (seenAt === 0) await simulate({ ...single, runs: 10 }, (cluster) => cluster.sleep(1));
  expect(seenAt).toBeGreaterThanOrEqual(beganAt);
  expect(seenAt).toBeLessThanOrEqual(Date.now());
});
