import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeClock } from '../../src/platform/system/node-clock.ts';

const clock = nodeClock();

describe('nodeClock', () => {
  it('never fires a timer early, as measured by now()', async () => {
    const early: number[] = [];
    const delays = Array.from({ length: 200 }, (_, i) => 1 + (i % 40) / 4);
    await Promise.all(
      delays.map(
        (delayMs) =>
          new Promise<void>((resolve) => {
            const due = clock.now() + delayMs;
            clock.setTimer(delayMs, () => {
              if (clock.now() < due) early.push(due - clock.now());
              resolve();
            });
          }),
      ),
    );
    expect(early).toEqual([]);
  });

  it('does not fire a cleared timer, and clearing it again is a no-op', async () => {
    let called = false;
    const cleared = clock.setTimer(1, () => {
      called = true;
    });
    clock.clearTimer(cleared);
    clock.clearTimer(cleared);
    await new Promise<void>((resolve) => clock.setTimer(10, resolve));
    expect(called).toBe(false);
  });

  it('does not fire immediately if the delay exceeds the setTimeout maximum', async () => {
    let called = false;
    const far = clock.setTimer(2 ** 31 + 1000, () => {
      called = true;
    });
    await new Promise<void>((resolve) => clock.setTimer(20, resolve));
    expect(called).toBe(false);
    clock.clearTimer(far);
  });

  it('does not pass a negative delay to setTimeout if the process pauses while setting a timer', () => {
    onTestFinished(() => {
      vi.restoreAllMocks();
    });
    vi.spyOn(performance, 'now').mockReturnValueOnce(1000).mockReturnValueOnce(1005);
    const setTimeoutSpy = vi.spyOn(globalThis, 'setTimeout');
    clock.clearTimer(clock.setTimer(1, () => {}));
    expect(setTimeoutSpy.mock.calls.map(([, delayMs]) => delayMs)).toEqual([0]);
  });

  it('refuses a delay that is not finite', () => {
    expect(() => clock.setTimer(Number.NaN, () => {})).toThrow(/delayMs must be a finite number .* got NaN/);
    expect(() => clock.setTimer(Number.POSITIVE_INFINITY, () => {})).toThrow(RangeError);
  });

  it('runs an endOfTurn callback after pending microtasks and nextTick callbacks', async () => {
    const order: string[] = [];
    await new Promise<void>((resolve) => {
      clock.endOfTurn(() => {
        order.push('end');
        resolve();
      });
      queueMicrotask(() => {
        order.push('microtask');
        queueMicrotask(() => order.push('its microtask'));
      });
      process.nextTick(() => order.push('tick'));
    });
    expect(order).toHaveLength(4);
    expect(order.at(-1)).toBe('end');
  });

  it('returns a plausible wall time, and a now() that does not decrease', () => {
    expect(clock.wall()).toBeGreaterThan(Date.UTC(2024, 0));
    const first = clock.now();
    expect(clock.now()).toBeGreaterThanOrEqual(first);
  });
});
