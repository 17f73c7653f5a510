import type { Clock } from '../platform/clock.ts';

/**
 * Wraps a clock so that the callbacks that all groups schedule for the end of the event-loop turn run
 * together. Their messages to one peer then go out in one write, and their storage writes share one sync.
 */
export function sharedTurns(clock: Clock): Clock {
  let due: (() => void)[] = [];
  const run = (): void => {
    const callbacks = due;
    due = [];
    for (const [at, callback] of callbacks.entries()) {
      try {
        callback();
      } catch (error) {
        // One of the end-of-turn callbacks threw. Reschedule the remaining ones before rethrowing, so that
        // they still run.
        const others = callbacks.slice(at + 1);
        if (others.length > 0 && due.length === 0) clock.endOfTurn(run);
        due.unshift(...others);
        throw error;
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
