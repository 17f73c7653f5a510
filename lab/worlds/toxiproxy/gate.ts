/** The longest delay that Node's timers support. A longer one, such as a month, would fire immediately. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Sets a timer that does not keep the process alive. A delay above `TIMER_MAX_MS` is clamped, so the callback
 * may run early.
 */
export function callLater(callback: () => void, ms: number): NodeJS.Timeout {
  return setTimeout(callback, Math.min(Math.max(0, ms), TIMER_MAX_MS)).unref();
}

/**
 * Lets one async task wait until another wakes it by calling `open`. A call to `open` while no task is
 * waiting is lost, so the waiting task must check its condition and call `wait` without yielding in between.
 */
export class Gate {
  #open: (() => void) | null = null;

  /**
   * Waits until `open` is called or about `ms` have passed. The timer may fire early, so the caller must
   * check the time again.
   */
  wait(ms: number | null = null): Promise<void> {
    return new Promise((resolve) => {
      const timer = ms === null ? null : callLater(() => this.open(), ms);
      this.#open = () => {
        if (timer !== null) clearTimeout(timer);
        resolve();
      };
    });
  }

  open(): void {
    const open = this.#open;
    this.#open = null;
    open?.();
  }
}
