import { formatValue } from '../../raft/option-validation.ts';
import { LinkedList, type ListNode } from '../collections/linked-list.ts';

export interface SignalWatcher {
  onAborted(reason: unknown): void;
}

/**
 * The pending requests that were given the same `AbortSignal`. They share a single abort listener, because
 * Node warns about a possible leak when a signal has more than ten listeners.
 */
export class SignalWatchers {
  static readonly #all = new WeakMap<AbortSignal, SignalWatchers>();
  readonly #signal: AbortSignal;
  readonly #watchers = new LinkedList<SignalWatcher>();
  readonly #onAbort = (): void => {
    for (let node = this.#watchers.first; node !== null; node = this.#watchers.first) {
      this.delete(node);
      node.value.onAborted(this.#signal.reason);
    }
  };

  private constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  static of(signal: AbortSignal): SignalWatchers {
    const existing = SignalWatchers.#all.get(signal);
    const watchers = existing ?? new SignalWatchers(signal);
    if (existing === undefined) SignalWatchers.#all.set(signal, watchers);
    return watchers;
  }

  add(watcher: SignalWatcher): ListNode<SignalWatcher> {
    if (this.#watchers.first === null) this.#signal.addEventListener('abort', this.#onAbort);
    return this.#watchers.append(watcher);
  }

  delete(node: ListNode<SignalWatcher>): void {
    this.#watchers.remove(node);
    if (this.#watchers.first === null) this.#signal.removeEventListener('abort', this.#onAbort);
  }
}

/**
 * Returns an error if `signal` is not an `AbortSignal`. This must be checked before a request starts its
 * timeout timer. Failing later would leave that timer behind, and it would crash the process when it fired.
 */
export function validateSignal(signal: unknown): TypeError | null {
  if (signal === undefined || signal === null) return null;
  const { aborted, addEventListener } = signal as Partial<AbortSignal>;
  if (typeof aborted === 'boolean' && typeof addEventListener === 'function') return null;
  const found =
    signal instanceof AbortController ? 'an AbortController: pass its `signal`' : formatValue(signal);
  return new TypeError(`signal: expected an AbortSignal, found ${found}`);
}
