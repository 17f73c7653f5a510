import { describe, expect, it } from 'vitest';
import { Slices, sharedSlices } from '../../src/platform/slices.ts';
import { runAtOnce, sortInSteps } from '../../src/platform/steps.ts';

/** An event loop whose time advances only through `spend`. */
function eventLoop(scheduler?: typeof sharedSlices) {
  let now = 0;
  let due: (() => void)[] = [];
  const endOfTurn = (callback: () => void) => void due.push(callback);
  return {
    clock: { now: () => now, endOfTurn, slices: scheduler?.(endOfTurn) },
    spend: (ms: number) => {
      now += ms;
    },
    /** Runs until nothing is due, and returns the length of each turn that took any time. */
    async turns() {
      const lengths: number[] = [];
      while (due.length > 0) {
        const [callbacks, beganAt] = [due, now];
        due = [];
        for (const callback of callbacks) {
          callback();
          await new Promise(setImmediate);
        }
        if (now > beganAt) lengths.push(now - beganAt);
      }
      return lengths;
    },
  };
}

function* steps(count: number, step: () => void) {
  for (let n = 0; n < count; n += 1) yield step();
  return count;
}

describe('Slices', () => {
  it('yields after 10 ms, and returns the result of the job', async () => {
    const loop = eventLoop();
    const result = new Slices(loop.clock).run(steps(35, () => loop.spend(1)));
    expect(loop.clock.now()).toBe(10);
    expect(await loop.turns()).toEqual([10, 10, 5]);
    expect(await result).toBe(35);
  });

  it('yields after `stepsMax` steps on a clock that does not advance', () => {
    const slices = new Slices(eventLoop(() => ({ stepsMax: 3, schedule: () => {} })).clock);
    expect([slices.isOver(), slices.isOver(), slices.isOver()]).toEqual([false, false, true]);
    slices.begin();
    expect(slices.isOver()).toBe(false);
  });

  it('shares one slice per turn among many jobs, and a short job does not wait for the long ones', async () => {
    const loop = eventLoop(sharedSlices);
    const start = async (count: number) => {
      const slices = new Slices(loop.clock);
      await slices.next();
      await slices.run(steps(count, () => loop.spend(1)));
      return loop.clock.now();
    };
    const long = Array.from({ length: 29 }, () => start(20));
    const short = start(1);
    expect(Math.max(...(await loop.turns()))).toBeLessThanOrEqual(20);
    expect(await short).toBeLessThanOrEqual(60);
    expect(Math.max(...(await Promise.all(long)))).toBe(29 * 20 + 1);
  });
});

it.each([0, 1, 2, 3, 127, 128, 1000])('sortInSteps sorts %i items as a stable sort does', (length) => {
  const items = Array.from({ length }, (_, n) => ({ key: (n * 7919) % 31, n }));
  const compare = (a: { key: number }, b: { key: number }) => a.key - b.key;
  expect(runAtOnce(sortInSteps([...items], compare))).toEqual(items.toSorted(compare));
});
