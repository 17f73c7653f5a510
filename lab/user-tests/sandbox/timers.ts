import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import { onAbort } from '../../../src/platform/on-abort.ts';
import { Timer } from '../../../src/platform/timer.ts';
import { currentEnvironment, type Environment, type TimerClock } from './environment.ts';
import type { Call, Patches } from './patches.ts';
import {
  captureTimer,
  clearedTimers,
  doNothing,
  holdImmediate,
  holdSavedImmediates,
} from './state-machine/held-timers.ts';

type Callback = (...values: unknown[]) => unknown;
type Abortable = { readonly signal?: AbortSignal } | undefined;

/** An immediate takes some time, so that a loop that polls with it lets virtual time advance. */
export const IMMEDIATE_MS = 0.1;

/** Passes all of Node's timers to the environment, which runs them in virtual time or takes their callbacks. */
export function simulateTimers(patches: Patches<Environment>): void {
  const numbered = new Map<number, Timeout>();
  // The handle of a captured timer must suit the global `clearTimeout`, which may be a fake one.
  const idleTimer = globalThis.setTimeout.bind(globalThis, doNothing, 0);

  function setTimer(object: object, name: string, environment: Environment, call: Call<unknown[]>): unknown {
    const [callback, ...values] = call.given as [Callback, ...unknown[]];
    if (typeof callback !== 'function') return call.real();
    const isImmediate = name === 'setImmediate';
    if (isImmediate && environment.onYield) return holdImmediate(environment.onYield, callback, values);
    const delayMs = isImmediate ? IMMEDIATE_MS : delayOf(values.shift());
    const capture = object === globalThis && environment.captureTimers?.();
    if (capture) return captureTimer(capture, call.callee, idleTimer(), () => callback(...values));
    const clock = environment.timerClock?.(call.isImported);
    if (!clock) return call.real();
    // The user's code may have an async context of its own.
    const fire = AsyncResource.bind(() => {
      if (name === 'setInterval') timeout.refresh();
      callback.apply(timeout, values);
    }, 'KontikiTimer');
    const timeout: Timeout = new (isImmediate ? Immediate : Timeout)(clock, delayMs, fire, numbered);
    return timeout.refresh();
  }

  function clearTimer(_context: unknown, { given: [handle], real }: Call<unknown[]>): unknown {
    if (handle instanceof Timeout) return void handle.close();
    if (typeof handle === 'object' && handle !== null) clearedTimers.add(handle);
    else if (currentEnvironment()?.timerClock && numbered.has(Number(handle)))
      return void numbered.get(Number(handle))?.close();
    return real();
  }

  for (const object of [globalThis, timers]) {
    for (const name of ['setTimeout', 'setInterval', 'setImmediate']) {
      patches.substitute(object, name, (environment, call) => setTimer(object, name, environment, call));
      // The test runs a captured callback outside any environment, and that callback may clear another timer.
      patches.for(() => true).substitute(object, name.replace('set', 'clear'), clearTimer);
    }
  }
  simulatePromises(patches);
  holdSavedImmediates(patches);
}

function simulatePromises(patches: Patches<Environment>): void {
  function simulate(
    object: object,
    name: string,
    start: (clock: TimerClock, ...given: never[]) => unknown,
  ): void {
    const isYield = name === 'setImmediate' || name === 'yield';
    patches.substitute<never[]>(object, name, ({ onYield, timerClock }, { given, real, isImported }) => {
      if (isYield && onYield !== undefined) return new Promise((resolve) => onYield(() => resolve(given[0])));
      const clock = timerClock?.(isImported);
      return (clock && start(clock, ...given)) ?? real();
    });
  }

  simulate(timerPromises, 'setTimeout', (clock, ms: unknown, value: unknown, options: Abortable) =>
    wait(clock, delayOf(ms), options, value),
  );
  simulate(
    timerPromises,
    'setInterval',
    async function* (clock, ms: unknown, value: unknown, options: Abortable) {
      for (let due = clock.now() + delayOf(ms); ; due += delayOf(ms))
        yield wait(clock, due - clock.now(), options, value);
    },
  );
  simulate(timerPromises, 'setImmediate', (clock, value: unknown, options: Abortable) =>
    wait(clock, IMMEDIATE_MS, options, value),
  );
  simulate(timerPromises.scheduler, 'wait', (clock, ms: unknown, options: Abortable) =>
    wait(clock, delayOf(ms), options),
  );
  simulate(timerPromises.scheduler, 'yield', (clock) => wait(clock, IMMEDIATE_MS, {}));
  simulate(AbortSignal, 'timeout', (clock, ms: unknown) => {
    // Unlike `setTimeout`, the real function throws unless the delay is an unsigned 32-bit integer.
    if (typeof ms !== 'number' || ms >>> 0 !== ms) return null;
    const controller = new AbortController();
    clock.setTimer(delayOf(ms), () =>
      controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
    );
    return controller.signal;
  });
}

/** Node replaces an invalid delay with 1 ms. */
const delayOf = (ms: unknown): number => (Number(ms) >= 1 && Number(ms) < 2 ** 31 ? Number(ms) : 1);

function wait(
  clock: TimerClock,
  delayMs: number,
  { signal }: Abortable = {},
  value?: unknown,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = new Timer(clock);
    const abort = (): void => {
      timer.stop();
      reject(abortError(signal?.reason));
    };
    if (signal?.aborted) return abort();
    const stopListening = onAbort(signal, abort);
    timer.start(delayMs, () => {
      stopListening();
      resolve(value);
    });
  });
}

/** Returns the error with which Node rejects a wait that was aborted. */
export function abortError(cause: unknown, message = 'The operation was aborted'): Error {
  const error = new Error(message, cause === undefined ? {} : { cause });
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' });
}

/** The simulated counterpart of Node's `Timeout`. */
class Timeout {
  readonly #timer: Timer;
  readonly #delayMs: number;
  readonly #fire: () => void;
  /** The timers that have been converted to a number, by which they can be cleared. */
  readonly #numbered: Map<number, Timeout>;
  #number: number | null = null;
  #hasRef = true;
  #isClosed = false;

  constructor(clock: TimerClock, delayMs: number, fire: () => void, numbered: Map<number, Timeout>) {
    this.#timer = new Timer(clock);
    this.#delayMs = delayMs;
    this.#fire = fire;
    this.#numbered = numbered;
  }

  /** Node's own `clearTimeout`, which a module may have saved or imported, erases this field. */
  get _onTimeout(): unknown {
    return this.#isClosed ? null : this.#fire;
  }

  set _onTimeout(_erased: unknown) {
    this.close();
  }

  /** Node then leaves its own lists of timers alone. */
  get _destroyed(): boolean {
    return this.#isClosed;
  }

  refresh(): this {
    if (!this.#isClosed) this.#timer.start(this.#delayMs, this.#fire);
    return this;
  }

  close(): this {
    this.#isClosed = true;
    this.#timer.stop();
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    this.#number ??= this.#numbered.size + 1;
    this.#numbered.set(this.#number, this);
    return this.#number;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * Node's own `clearImmediate` must find this handle destroyed, or it would miscount the real immediates, which then stop
 * running. It writes nothing to such a handle, so its read is the only sign of the call.
 */
class Immediate extends Timeout {
  readonly _onImmediate = true;

  override get _destroyed(): boolean {
    this.close();
    return true;
  }
}
