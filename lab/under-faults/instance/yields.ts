// Lets the test decide when a query continues that has yielded to the event loop.
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import timersPromises from 'node:timers/promises';
import { replace, type Undo } from '../nondeterminism/observe-sources.ts';

/** Takes the callback of `setImmediate`, in place of the event loop. */
export type OnYield = (resume: () => void) => void;

/** A query that yields more often than this is polling for something, and so counts as one that waits. */
const YIELDS_MAX = 20_000;
/** The limit once queries are known to wait. Each of those would otherwise use up the full limit. */
const POLLS_MAX = 100;

/** Returns the `onYield` of one query, which passes a limited number of its yields to `schedule`. */
export function limitedYields(queriesWait: boolean | null, schedule: OnYield): OnYield {
  let left = queriesWait === true ? POLLS_MAX : YIELDS_MAX;
  return (resume) => {
    left -= 1;
    if (left >= 0) schedule(resume);
  };
}

/** Replaces each form of `setImmediate`. A call goes to the original unless `current` returns a function. */
export function interceptYields(current: () => OnYield | undefined): Undo[] {
  const intercept = (
    owner: object,
    name: string,
    call: (onYield: OnYield, given: unknown[]) => unknown,
  ): Undo => {
    const value = new Proxy(Reflect.get(owner, name), {
      apply(original, self, given): unknown {
        const onYield = current();
        return onYield === undefined ? Reflect.apply(original, self, given) : call(onYield, given);
      },
    });
    return replace(owner, name, { value, writable: true });
  };
  return [
    intercept(globalThis, 'setImmediate', withCallback),
    intercept(timers, 'setImmediate', withCallback),
    intercept(timersPromises, 'setImmediate', withPromise),
    intercept(timersPromises.scheduler, 'yield', withPromise),
    interceptSavedForms(current),
  ];
}

/** The fields of Node's `Immediate` that hold its callback and the arguments. */
interface Immediate {
  _onImmediate?: unknown;
  _argv?: unknown[];
}

/**
 * Covers the functions that a module saved before the test, as in `const pause = promisify(setImmediate)`. They
 * cannot be replaced, but each creates an `Immediate`, whose constructor calls `ref`.
 */
function interceptSavedForms(current: () => OnYield | undefined): Undo {
  const prototype = Object.getPrototypeOf(setImmediate(doNothing));
  const { ref } = prototype;
  // A fake timer is a plain object.
  if (typeof ref !== 'function') return doNothing;
  function value(this: Immediate): unknown {
    const [onYield, callback] = [current(), this._onImmediate];
    if (onYield !== undefined && typeof callback === 'function' && callback !== doNothing) {
      this._onImmediate = doNothing;
      withCallback(onYield, [callback, ...(this._argv ?? [])], this);
    }
    return ref.call(this);
  }
  return replace(prototype, 'ref', { value, writable: true });
}

function doNothing(): void {}

/** The handles of the intercepted timers that the state machine has cleared. */
export const clearedTimers = new WeakSet<object>();

const { setImmediate } = timers;

function withCallback(
  onYield: OnYield,
  [callback, ...values]: unknown[],
  handle: object = setImmediate(doNothing),
): object {
  const resume = AsyncResource.bind(callback as (...values: unknown[]) => void);
  onYield(() => {
    if (!clearedTimers.has(handle)) resume(...values);
  });
  return handle;
}

function withPromise(onYield: OnYield, [value]: unknown[]): Promise<unknown> {
  return new Promise((resolve) => onYield(() => resolve(value)));
}
