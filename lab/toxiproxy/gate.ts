/** Node's timers hold no more: one of a month would be over at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/** Where that is too long for a timer, it comes early. Keeps no process alive whose sockets are closed. */
export function callLater(callback: () => void, ms: number): NodeJS.Timeout {
  return setTimeout(callback, Math.min(Math.max(0, ms), TIMER_MAX_MS)).unref();
}

/** One waits, others wake it. Nothing is lost in between: who waits looks first, in the same turn. */
export class Gate {
  #open: (() => void) | null = null;

  /** Until somebody opens it, or about so long: whoever waits looks at the time again. */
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
