import { shown } from '../../raft/option-mistakes.ts';
import { type Place, Row } from '../row.ts';

export interface SignalWatcher {
  onAborted(reason: unknown): void;
}

/**
 * The requests that watch one `AbortSignal`. They share a single listener, because Node warns about a
 * possible leak when there are more than ten.
 */
export class SignalWatchers {
  static readonly #all = new WeakMap<AbortSignal, SignalWatchers>();
  readonly #signal: AbortSignal;
  readonly #row = new Row<SignalWatcher>();
  readonly #onAbort = (): void => {
    for (let place = this.#row.first; place !== null; place = this.#row.first) {
      this.delete(place);
      place.value.onAborted(this.#signal.reason);
    }
  };

  private constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  static of(signal: AbortSignal): SignalWatchers {
    const known = SignalWatchers.#all.get(signal);
    const watchers = known ?? new SignalWatchers(signal);
    if (known === undefined) SignalWatchers.#all.set(signal, watchers);
    return watchers;
  }

  add(watcher: SignalWatcher): Place<SignalWatcher> {
    if (this.#row.first === null) this.#signal.addEventListener('abort', this.#onAbort);
    return this.#row.join(watcher);
  }

  delete(place: Place<SignalWatcher>): void {
    this.#row.leave(place);
    if (this.#row.first === null) this.#signal.removeEventListener('abort', this.#onAbort);
  }
}

/**
 * Returns an error if `signal` is not an `AbortSignal`. This must be checked before a request starts: failing
 * later would leave its timer behind, and the timer would crash the process when it fired.
 */
export function signalMistake(signal: unknown): TypeError | null {
  if (signal === undefined || signal === null) return null;
  const { aborted, addEventListener } = signal as Partial<AbortSignal>;
  if (typeof aborted === 'boolean' && typeof addEventListener === 'function') return null;
  const found = signal instanceof AbortController ? 'an AbortController: pass its `signal`' : shown(signal);
  return new TypeError(`signal: expected an AbortSignal, found ${found}`);
}
