import { describe, expect, it } from 'vitest';
import { SharedTimer } from '../../../src/common/requests/shared-timer.ts';
import { ManualClock } from '../../node/manual-clock.ts';

function setUp() {
  const clock = new ManualClock();
  const timers = new SharedTimer(clock, 100);
  const fired: string[] = [];
  const set = (name: string, delayMs = 100) => timers.setTimer(delayMs, { onDue: () => fired.push(name) });
  return { clock, timers, fired, set };
}

describe('timeouts of equal length that are queued on one shared timer', () => {
  it('fire on time and in order, using one clock timer', () => {
    const { clock, fired, set } = setUp();
    set('a');
    clock.advance(30);
    set('b');
    set('c');
    expect(clock.timersSet).toBe(1);
    clock.advance(69);
    expect(fired).toEqual([]);
    clock.advance(1);
    expect(fired).toEqual(['a']);
    clock.advance(29);
    expect(fired).toEqual(['a']);
    clock.advance(1);
    expect(fired).toEqual(['a', 'b', 'c']);
    expect(clock.timersSet).toBe(0);
  });

  it('do not fire once cleared, and can be cleared twice', () => {
    const { clock, timers, fired, set } = setUp();
    const first = set('a');
    set('b');
    timers.clearTimer(first);
    timers.clearTimer(first);
    clock.advance(100);
    expect(fired).toEqual(['b']);
  });

  it('are unaffected when a timer in the middle or at the end of the queue is cleared', () => {
    const { clock, timers, fired, set } = setUp();
    const [, middle, end] = [set('a'), set('b'), set('c')];
    timers.clearTimer(middle);
    timers.clearTimer(end);
    set('d');
    clock.advance(100);
    expect(fired).toEqual(['a', 'd']);
  });

  it('can be set and cleared from a timer callback', () => {
    const { clock, timers, fired, set } = setUp();
    timers.setTimer(100, {
      onDue() {
        timers.clearTimer(second);
        set('later');
      },
    });
    const second = set('cleared');
    clock.advance(50);
    set('third');
    clock.advance(100);
    expect(fired).toEqual(['third']);
    clock.advance(50);
    expect(fired).toEqual(['third', 'later']);
  });
});

describe('a timeout whose length differs from that of the shared timer', () => {
  it('gets its own clock timer', () => {
    const { clock, timers, fired, set } = setUp();
    set('common');
    set('short', 10);
    timers.clearTimer(set('cleared', 20));
    expect(clock.timersSet).toBe(2);
    clock.advance(20);
    expect(fired).toEqual(['short']);
  });
});

describe('a timer shared by many timeouts, once it is stopped,', () => {
  it('releases its clock timer when the last queued timer is cleared', () => {
    const { clock, timers, set } = setUp();
    const last = set('a');
    timers.stop();
    expect(clock.timersSet).toBe(1);
    timers.clearTimer(last);
    expect(clock.timersSet).toBe(0);
  });

  it('releases its clock timer immediately if the queue is empty', () => {
    const { clock, timers, set } = setUp();
    timers.clearTimer(set('a'));
    timers.stop();
    expect(clock.timersSet).toBe(0);
  });
});
