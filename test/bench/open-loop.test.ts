import { expect, it } from 'vitest';
import { offerCalls } from '../../bench/support/load.ts';
import { VirtualClock } from '../../bench/support/virtual-clock.ts';

const load = { perSecond: 100, seconds: 1 };

it('an open loop keeps its rate although each call takes longer than the interval between calls', async () => {
  const clock = new VirtualClock();
  const startedAt: number[] = [];
  const call = (): Promise<void> => {
    startedAt.push(clock.now());
    return new Promise((resolve) => clock.setTimer(50, resolve));
  };
  const measured = await clock.settle(offerCalls(call, load, clock));
  expect(startedAt).toEqual(Array.from({ length: 125 }, (_, turn) => 10 * turn));
  expect(measured).toMatchObject({ p50Ms: 50, p99Ms: 50 });
});

it('a stall of the load generator counts in the latency of every call that it delays', async () => {
  class StallingClock extends VirtualClock {
    override setTimer(delayMs: number, callback: () => void) {
      return super.setTimer(this.now() === 300 ? 800 : delayMs, callback);
    }
  }
  const clock = new StallingClock();
  const measured = await clock.settle(offerCalls(async () => {}, load, clock));
  // Of the 100 counted calls, 79 start late, by 10 to 790 ms.
  expect(measured).toMatchObject({ p50Ms: 300, p99Ms: 790 });
});

it('an open loop fails if a call fails', async () => {
  const clock = new VirtualClock();
  const call = (): Promise<void> => Promise.reject(new Error('refused'));
  await expect(clock.settle(offerCalls(call, load, clock))).rejects.toThrow('refused');
});
