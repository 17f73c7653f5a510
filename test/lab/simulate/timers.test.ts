import { once } from 'node:events';
import { setTimeout as imported } from 'node:timers';
import { setTimeout as delay, setInterval as ticks } from 'node:timers/promises';
import { promisify } from 'node:util';
import { runInThisContext } from 'node:vm';
import { afterEach, expect, it, vi } from 'vitest';
import { simulate } from '../../../lab/index.ts';
import { counter } from './machines.ts';

const single = { ...counter, replicas: 1 };
const saved = { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval, clearImmediate };
const promisified = promisify(setTimeout);
const inPackage = (source: string) => runInThisContext(source, '/app/node_modules/some/index.js');

afterEach(() => void vi.useRealTimers());

const waits: Record<string, (ms: number) => Promise<unknown>> = {
  global: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  saved: (ms) => new Promise((resolve) => saved.setTimeout(resolve, ms)),
  imported: (ms) => delay(ms),
  promisified,
  signal: (ms) => once(AbortSignal.timeout(ms), 'abort'),
  aborted: (ms) => promisified(1e6, null, { signal: AbortSignal.timeout(ms) }).catch(() => {}),
  'global in a package': inPackage('(ms) => new Promise((resolve) => setTimeout(resolve, ms))'),
  'imported by a package': inPackage('(delay) => (ms) => delay(ms)')(delay),
  async iterated(ms) {
    for await (const _ of ticks(ms)) break;
  },
};

it.each([false, true])('each form of timer follows simulated time (fake timers: %s)', async (areFake) => {
  if (areFake) vi.useFakeTimers();
  const before = setTimeout;
  await simulate(single, async () => {
    for (const [name, wait] of Object.entries(waits)) {
      const startMs = Date.now();
      await wait(2000);
      expect(Date.now() - startMs, name).toBe(2000);
    }
  });
  expect(setTimeout).toBe(before);
});

it.each([
  ['global', globalThis],
  ['saved', saved],
])('%s timers can repeat, be cleared and be refreshed, and end with the script', async (_, timers) => {
  const seen: string[] = [];
  const note = (text: string) => seen.push(text);
  await simulate(single, async (cluster) => {
    const interval = timers.setInterval(note, 400, 'tick');
    const refreshed = timers.setTimeout(note, 1100, 'refreshed');
    timers.clearTimeout(timers.setTimeout(note, 1, 'cleared'));
    timers.clearImmediate(timers.setImmediate(note, 'cleared'));
    timers.setImmediate(note, 'immediate');
    timers.setTimeout(note, 1500, 'timeout');
    await cluster.sleep(1000);
    timers.clearInterval(interval);
    refreshed.refresh();
    await cluster.sleep(2000);
    timers.setTimeout(note, 1, 'too late');
  });
  expect(seen).toEqual(['immediate', 'tick', 'tick', 'timeout', 'refreshed']);
});

it('a saved function clears the timer of a global one', async () => {
  const callback = vi.fn();
  await simulate(single, async (cluster) => {
    saved.clearTimeout(setTimeout(callback, 1));
    saved.clearInterval(setInterval(callback, 1));
    saved.clearImmediate(setImmediate(callback));
    await cluster.sleep(10);
  });
  expect(callback).not.toHaveBeenCalled();
});

it('`AbortSignal.timeout` refuses the delays that Node refuses', () =>
  simulate(single, async () => {
    for (const ms of [1.5, -1, '5', undefined]) expect(() => AbortSignal.timeout(ms)).toThrow('delay');
    await once(AbortSignal.timeout(0), 'abort');
  }));

it.each(['saved', 'imported'])(
  'a timer stays real if a package has %s its function, as a test runner does',
  async (how) => {
    const callback = vi.fn();
    await simulate(single, async (cluster) => {
      const timer = inPackage('(set, callback) => set(callback, 1e6)')(
        how === 'saved' ? saved.setTimeout : imported,
        callback,
      );
      await cluster.skip(2e6);
      clearTimeout(timer);
    });
    expect(callback).not.toHaveBeenCalled();
  },
);

it('a retry loop with signals and jitter repeats with its seed, also in tests that overlap', async () => {
  const attemptsOf = async (): Promise<number[]> => {
    const times: number[] = [];
    await simulate(single, async (cluster) => {
      const client = cluster.client();
      cluster.inject({ crash: 'n1', for: '2s' });
      while (
        (await client.read(undefined, { signal: AbortSignal.timeout(300) }).catch(() => null)) === null
      ) {
        times.push(Date.now());
        await delay(100 * Math.random());
      }
    });
    return times;
  };
  const alone = await attemptsOf();
  expect(alone.length).toBeGreaterThan(3);
  expect(await Promise.all([attemptsOf(), attemptsOf()])).toEqual([alone, alone]);
  expect(setTimeout).toBe(saved.setTimeout);
});

it('a callback that throws fails the run', async () => {
  const run = simulate(single, async (cluster) => {
    setTimeout(() => JSON.parse(''), 10);
    await cluster.sleep(20);
  });
  await expect(run).rejects.toThrow('a timer of the script threw SyntaxError');
});

it('an interval does not hide a stuck call, and is no endless loop beside a sleep', async () => {
  const beside = (wait) =>
    simulate({ ...single, timeMs: 1 }, async (cluster) => {
      cluster.inject({ pause: 'n1' });
      setInterval(() => {}, 1000);
      await wait(cluster);
    });
  await expect(beside((cluster) => cluster.node('n1').propose(1))).rejects.toThrow(
    'waits for propose(1) on n1',
  );
  await beside((cluster) => cluster.sleep(100_000));
});
