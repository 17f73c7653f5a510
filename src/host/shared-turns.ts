import type { Clock } from '../platform/clock.ts';
import { Slices } from '../platform/slices.ts';

/**
 * Wraps a clock so that the callbacks that all groups schedule for the end of the event-loop turn run
 * together. Their messages to one peer then go out in one write, and their storage writes share one sync.
 * A turn runs one slice of them, so that many busy groups do not block the event loop.
 */
export function sharedTurns(clock: Clock): Clock {
  let due: (() => void)[] = [];
  const slices = new Slices(clock);
  const run = (): void => {
    const callbacks = due;
    due = [];
    let count = 0;
    slices.begin();
    try {
      do callbacks[count++]?.();
      while (count < callbacks.length && !slices.isOver());
    } finally {
      // The callbacks that are left when the slice is over, or one has thrown, run first in the next turn.
      if (count < callbacks.length) {
        if (due.length === 0) clock.endOfTurn(run);
        due = callbacks.slice(count).concat(due);
      }
    }
  };
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    clearTimer: (handle) => clock.clearTimer(handle),
    slices: clock.slices,
    endOfTurn: (callback) => {
      if (due.length === 0) clock.endOfTurn(run);
      due.push(callback);
    },
  };
}
