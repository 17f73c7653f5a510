/**
 * Controls a signal that checks a deadline whenever it is asked. After a block of the event loop, the holder's code continues
 * before any overdue timer runs. A plain signal would still show it as the holder, although another one may have taken over.
 */
export class CheckedSignal {
  readonly signal: AbortSignal;
  /** Whether the holder can know of an abort without throwing its reason. */
  isWatched = false;
  readonly #controller = new AbortController();

  /** @param check - Calls `abort` if the deadline has passed. */
  constructor(check: () => void) {
    const { signal } = this.#controller;
    const read = (name: 'aborted' | 'reason') => (): unknown => {
      check();
      this.isWatched = true;
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    const throwIfAborted = (): void => {
      check();
      if (Reflect.get(AbortSignal.prototype, 'aborted', signal)) throw signal.reason;
    };
    const addEventListener: AbortSignal['addEventListener'] = (
      ...given: Parameters<EventTarget['addEventListener']>
    ) => {
      this.isWatched = true;
      EventTarget.prototype.addEventListener.apply(signal, given);
    };
    this.signal = Object.defineProperties(signal, {
      aborted: { get: read('aborted') },
      reason: { get: read('reason') },
      throwIfAborted: { value: throwIfAborted },
      addEventListener: { value: addEventListener },
    });
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }
}
