import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { sleep, Timer } from '../../src/platform/timer.ts';
import { ManualClock } from '../node/manual-clock.ts';

describe('a timer', () => {
  it.each([
    ['start', ['second']],
    ['startIfIdle', ['first']],
  ] as const)('calls one callback if %s is called while it runs', (method, expected) => {
    const clock = new ManualClock();
    const timer = new Timer(clock);
    const calls: string[] = [];
    timer.start(10, () => calls.push('first'));
    timer[method](20, () => calls.push('second'));
    clock.advance(20);
    expect(calls).toEqual(expected);
  });

  it('can be started again by its callback, and then stopped', () => {
    const clock = new ManualClock();
    const timer = new Timer(clock);
    const tick = vi.fn(() => timer.startIfIdle(10, tick));
    timer.start(10, tick);
    clock.advance(30);
    expect([tick.mock.calls.length, timer.isRunning]).toEqual([3, true]);
    timer.stop();
    expect([clock.timersSet, timer.isRunning]).toEqual([0, false]);
  });
});

describe('sleep', () => {
  it.each(['the delay', 'an abort'])('ends after %s, and leaves no timer or listener', async (end) => {
    const [clock, controller, woke] = [new ManualClock(), new AbortController(), vi.fn()];
    const sleeping = sleep(clock, 10, controller.signal).then(woke);
    clock.advance(9);
    await Promise.resolve();
    expect(woke).not.toHaveBeenCalled();
    if (end === 'the delay') clock.advance(1);
    else controller.abort();
    await sleeping;
    expect([clock.timersSet, getEventListeners(controller.signal, 'abort')]).toEqual([0, []]);
  });

  it('does not wait if the signal is already aborted', async () => {
    await expect(sleep(new ManualClock(), 10, AbortSignal.abort())).resolves.toBeUndefined();
  });
});
