import type { Clock, TimerHandle } from './clock.ts';
import { sharedSlices } from './slices.ts';

/** Returns a `Clock` that uses the system clocks and Node's event loop. */
export function nodeClock(): Clock {
  return {
    now: () => performance.now(),
    wall: () => Date.now(),
    setTimer(delayMs, callback) {
      if (!Number.isFinite(delayMs)) {
        throw new RangeError(`setTimer: delayMs must be a finite number of milliseconds, got ${delayMs}`);
      }
      const due = performance.now() + delayMs;
      const pending: PendingTimer = { timeout: undefined };
      arm(pending, due, callback);
      return { timer: pending };
    },
    clearTimer(handle: TimerHandle) {
      const pending = handle.timer as PendingTimer;
      clearTimeout(pending.timeout);
      pending.timeout = undefined;
    },
    endOfTurn(callback) {
      // setImmediate runs right after the poll phase: in this event-loop turn or, if called from the check
      // phase, in the next.
      setImmediate(callback);
    },
    slices,
  };
}

/** All clocks of a thread share one scheduler, because they share the event loop. */
const slices = sharedSlices((callback) => setImmediate(callback));

interface PendingTimer {
  timeout: NodeJS.Timeout | undefined;
}

/** The longest delay that setTimeout accepts. With a longer one it fires immediately. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/**
 * Sets a timeout that does not fire before `due`. The event loop counts whole milliseconds, so setTimeout can
 * fire up to 1 ms early by `performance.now()`. The Raft core does nothing if it is called before its
 * deadline, so a timeout that fires early is set again for the remaining time.
 */
function arm(pending: PendingTimer, due: number, callback: () => void): void {
  // The due time may have passed already, and Node 24 prints a warning for a negative delay.
  const remainingMs = Math.min(Math.max(0, Math.ceil(due - performance.now())), TIMEOUT_MAX_MS);
  pending.timeout = setTimeout(() => {
    if (performance.now() < due) {
      arm(pending, due, callback);
      return;
    }
    pending.timeout = undefined;
    callback();
  }, remainingMs);
}
