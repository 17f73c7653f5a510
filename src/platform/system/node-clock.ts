import type { Clock, SliceScheduler, TimerHandle } from '../clock.ts';
import { sharedSlices } from '../slices.ts';
import { FakeTimerWatch } from './node-fake-timers.ts';

/** The globals that a clock uses. */
export interface TimeGlobals {
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
  readonly setImmediate: typeof setImmediate;
  readonly performance: { now(): number };
  readonly Date: { now(): number };
}

/** Marks the clocks that are not simulated. The symbol is registered, because a program can hold two copies of the library. */
const SYSTEM = Symbol.for('kontiki.systemClock');

/** Returns a `Clock` that uses the system clocks and Node's event loop. */
export function nodeClock(globals: TimeGlobals = globalThis): Clock {
  return {
    ...{ [SYSTEM]: true },
    now: () => globals.performance.now(),
    wall: () => globals.Date.now(),
    setTimer(delayMs, callback) {
      if (!Number.isFinite(delayMs)) {
        throw new RangeError(`setTimer: delayMs must be a finite number of milliseconds, got ${delayMs}`);
      }
      const due = globals.performance.now() + delayMs;
      const pending: PendingTimer = { timeout: undefined, watch: undefined };
      arm(globals, pending, due, callback);
      return { timer: pending };
    },
    clearTimer(handle: TimerHandle) {
      const pending = handle.timer as PendingTimer;
      globals.clearTimeout(pending.timeout);
      pending.timeout = undefined;
      pending.watch?.onEnded(pending);
    },
    endOfTurn(callback) {
      // setImmediate runs right after the poll phase: in this event-loop turn or, if called from the check
      // phase, in the next.
      globals.setImmediate(callback);
    },
    slices: globals === globalThis ? slices : sharedSlices((callback) => globals.setImmediate(callback)),
  };
}

export const isSystemClock = (clock: Clock): boolean => SYSTEM in clock;

const schedulers = new WeakMap<object, SliceScheduler>();

/**
 * The ordinary clocks of a thread share one scheduler, because they share the event loop. A fake `setImmediate` gets its
 * own, or a job that one test has left waiting would block those of all later tests.
 */
const slices: SliceScheduler = {
  schedule(resume) {
    const scheduler = schedulers.get(setImmediate) ?? sharedSlices((callback) => setImmediate(callback));
    schedulers.set(setImmediate, scheduler);
    scheduler.schedule(resume);
  },
};

interface PendingTimer {
  timeout: NodeJS.Timeout | undefined;
  watch: FakeTimerWatch | undefined;
}

/** The longest delay that setTimeout accepts. With a longer one it fires immediately. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/**
 * Sets a timeout that does not fire before `due`. The event loop counts whole milliseconds, so setTimeout can
 * fire up to 1 ms early by `performance.now()`. The Raft core does nothing if it is called before its
 * deadline, so a timeout that fires early is set again for the remaining time.
 */
function arm(globals: TimeGlobals, pending: PendingTimer, due: number, callback: () => void): void {
  // The due time may have passed already, and Node.js prints a warning for a negative delay.
  const remainingMs = Math.min(Math.max(0, Math.ceil(due - globals.performance.now())), TIMEOUT_MAX_MS);
  pending.timeout = globals.setTimeout(() => {
    pending.watch?.onEnded(pending);
    if (globals.performance.now() < due) {
      arm(globals, pending, due, callback);
      return;
    }
    pending.timeout = undefined;
    callback();
  }, remainingMs);
  pending.watch = FakeTimerWatch.of(globals.setTimeout, pending.timeout);
  pending.watch?.onSet(pending);
}
