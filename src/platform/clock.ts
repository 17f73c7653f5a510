/** An opaque handle to a pending timer. Pass it to `clearTimer` to cancel the timer. */
export type TimerHandle = { readonly timer: unknown };

/**
 * The platform interface for time and timers. Kontiki reads the time and waits only through this interface,
 * so a simulation that replaces it controls time completely.
 */
export interface Clock {
  /** Returns the time of a monotonic clock in milliseconds, possibly fractional, from an arbitrary origin. */
  now(): number;
  /**
   * Returns the milliseconds since the Unix epoch. This clock can jump, so Kontiki compares it with `now` and
   * never measures durations with it.
   */
  wall(): number;
  /** Calls `callback` once, no earlier than `delayMs` milliseconds from now. */
  setTimer(delayMs: number, callback: () => void): TimerHandle;
  /** Cancels a timer. Does nothing if the timer has already fired or been cancelled. */
  clearTimer(handle: TimerHandle): void;
  /**
   * Calls `callback` once after the current event-loop turn and one poll for I/O. Kontiki uses it to batch
   * the work of one turn, and to process waiting input before it acts on a late timer.
   */
  endOfTurn(callback: () => void): void;
  /** Schedules the slices of long work. Default: each job runs for 10 ms, and continues with `endOfTurn`. */
  readonly slices?: SliceScheduler | undefined;
}

/** Decides when long work, such as a snapshot, continues after it has yielded to the event loop. */
export interface SliceScheduler {
  /** Calls `resume` once, no earlier than `Clock.endOfTurn` would, with the milliseconds for which the job may run. */
  schedule(resume: (sliceMs: number) => void): void;
  /** Ends a slice after this many steps, even if it has time left. This is for clocks that do not advance while code runs. */
  readonly stepsMax?: number | undefined;
}
