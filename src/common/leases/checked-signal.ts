/**
 * Controls a signal that checks a deadline whenever it is asked. After a block of the event loop, the holder's code continues
 * before any overdue timer runs. A plain signal would still show it as the holder, although another one may have taken over.
 */
export class CheckedSignal {
  readonly signal: AbortSignal;
  readonly #controller = new AbortController();

  /** @param check - Calls `abort` if the deadline has passed. */
  constructor(check: () => void) {
    const { signal } = this.#controller;
    const read = (name: 'aborted' | 'reason') => (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    const throwIfAborted = (): void => {
      if (signal.aborted) throw signal.reason;
    };
    this.signal = Object.defineProperties(signal, {
      aborted: { get: read('aborted') },
      reason: { get: read('reason') },
      throwIfAborted: { value: throwIfAborted },
    });
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }
}
