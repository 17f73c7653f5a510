import { shown } from '../../raft/option-mistakes.ts';
import { type Place, Row } from '../row.ts';

/** Who waits for one signal. */
class Waiting {
  readonly #signal: AbortSignal;
  readonly #callbacks = new Row<() => void>();
  readonly #onAbort = (): void => {
    for (let place = this.#callbacks.first; place !== null; place = this.#callbacks.first) {
      this.delete(place);
      place.value();
    }
  };

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  add(callback: () => void): Place<() => void> {
    if (this.#callbacks.first === null) this.#signal.addEventListener('abort', this.#onAbort);
    return this.#callbacks.join(callback);
  }

  delete(place: Place<() => void>): void {
    this.#callbacks.leave(place);
    if (this.#callbacks.first === null) this.#signal.removeEventListener('abort', this.#onAbort);
  }
}

const waitingFor = new WeakMap<AbortSignal, Waiting>();

/**
 * Calls back when the signal is aborted, until the returned function is called. However many requests share a signal,
 * they are one listener on it: of more than ten Node says that they leak.
 */
export function onAborted(signal: AbortSignal, callback: () => void): () => void {
  const known = waitingFor.get(signal);
  const waiting = known ?? new Waiting(signal);
  if (known === undefined) waitingFor.set(signal, waiting);
  const place = waiting.add(callback);
  return () => waiting.delete(place);
}

/** Said before anything is begun: a timer would be left behind, and end the process when it fires. */
export function signalMistake(signal: unknown): TypeError | null {
  if (signal === undefined || signal === null) return null;
  const { aborted, addEventListener } = signal as Partial<AbortSignal>;
  if (typeof aborted === 'boolean' && typeof addEventListener === 'function') return null;
  const found = signal instanceof AbortController ? 'an AbortController: pass its `signal`' : shown(signal);
  return new TypeError(`signal: expected an AbortSignal, found ${found}`);
}
