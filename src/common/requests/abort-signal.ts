import { formatValue } from '../../raft/option-validation.ts';

export interface SignalWatcher {
  onAborted(reason: unknown): void;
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
