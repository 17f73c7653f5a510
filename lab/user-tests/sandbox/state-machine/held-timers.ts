// A state machine has no simulated timers. The test takes their callbacks instead, and decides when they run.
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { type Callee, callerOf } from '../call-site.ts';
import { type CapturedTimer, currentEnvironment, type Environment, type OnYield } from '../environment.ts';
import type { Patches } from '../patches.ts';

type Callback = (...values: unknown[]) => unknown;

/** A query that yields more often than this is polling for something, and so counts as one that waits. */
const YIELDS_MAX = 20_000;
/** The limit once queries are known to wait. Each of those would otherwise use up the full limit. */
const POLLS_MAX = 100;

const { setImmediate } = timers;

/** The handles of the timers that have been cleared. */
export const clearedTimers = new WeakSet<object>();

export function doNothing(): void {}

/** Returns the `onYield` of one query, which passes a limited number of its yields to `schedule`. */
export function limitedYields(queriesWait: boolean | null, schedule: OnYield): OnYield {
  let left = queriesWait === true ? POLLS_MAX : YIELDS_MAX;
  return (resume) => {
    left -= 1;
    if (left >= 0) schedule(resume);
  };
}

/** Passes the callback of the timer that the running function `callee` is to set, and returns `handle`. */
export function captureTimer(
  capture: (timer: CapturedTimer) => void,
  callee: Callee,
  handle: object,
  callback: () => unknown,
): object {
  const where = callerOf(callee) ?? 'an unknown location';
  capture({ where, run: () => (clearedTimers.has(handle) ? undefined : callback()) });
  return handle;
}

/** Passes the callback of an immediate to `onYield`, and returns a handle that can clear it. */
export function holdImmediate(
  onYield: OnYield,
  callback: Callback,
  values: unknown[],
  handle: object = setImmediate(doNothing),
): object {
  const resume = AsyncResource.bind(callback);
  onYield(() => {
    if (!clearedTimers.has(handle)) resume(...values);
  });
  return handle;
}

/**
 * Covers the functions that a module saved before the test, as in `const pause = promisify(setImmediate)`. They
 * cannot be replaced, but each creates an `Immediate`, whose constructor calls `ref`.
 */
export function holdSavedImmediates(patches: Patches<Environment>): void {
  const prototype = Object.getPrototypeOf(setImmediate(doNothing));
  const { ref } = prototype;
  // A fake timer is a plain object.
  if (typeof ref !== 'function') return;
  patches.set(prototype, 'ref', function (this: { _onImmediate?: Callback; _argv?: unknown[] }) {
    const [onYield, callback] = [currentEnvironment()?.onYield, this._onImmediate];
    if (onYield !== undefined && typeof callback === 'function' && callback !== doNothing) {
      this._onImmediate = doNothing;
      holdImmediate(onYield, callback, this._argv ?? [], this);
    }
    return ref.call(this);
  });
}
