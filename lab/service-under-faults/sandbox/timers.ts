import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import type { Clock } from '../../../src/platform/clock.ts';
import { onAbort } from '../../../src/platform/on-abort.ts';
import { Timer } from '../../../src/platform/timer.ts';
import type { Patches } from './context.ts';

export type TimerClock = Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
type TimerPatches = Patches<{ readonly clock: TimerClock }>;
type Callback = (...values: unknown[]) => void;
type Abortable = { readonly signal?: AbortSignal } | undefined;

/** An immediate takes some time, so that a loop that polls with it lets virtual time advance. */
export const IMMEDIATE_MS = 0.1;

/** Makes all of Node's timers run in virtual time. */
export function simulateTimers(patches: TimerPatches): void {
  const numbered = new Map<number, Timeout>();
  for (const object of [globalThis, timers]) {
    for (const name of ['setTimeout', 'setInterval', 'setImmediate']) {
      patches.substitute<[Callback, ...unknown[]]>(object, name, ({ clock }, [callback, ...values], real) => {
        if (typeof callback !== 'function') return real();
        const delayMs = name === 'setImmediate' ? IMMEDIATE_MS : delayOf(values.shift());
        // The application may have an async context of its own.
        const fire = AsyncResource.bind(() => {
          if (name === 'setInterval') timeout.refresh();
          callback.apply(timeout, values);
        }, 'KontikiTimer');
        const Handle = name === 'setImmediate' ? Immediate : Timeout;
        const timeout: Timeout = new Handle(clock, delayMs, fire, numbered);
        return timeout.refresh();
      });
      patches.substitute(object, name.replace('set', 'clear'), (_thread, [handle], real) => {
        const timeout = typeof handle === 'object' ? handle : numbered.get(Number(handle));
        return timeout instanceof Timeout ? void timeout.close() : real();
      });
    }
  }
  simulatePromises(patches);
}

function simulatePromises(patches: TimerPatches): void {
  type Delayed = [ms: unknown, value: unknown, options: Abortable];
  patches.substitute<Delayed>(timerPromises, 'setTimeout', ({ clock }, [ms, value, options]) =>
    wait(clock, delayOf(ms), options, value),
  );
  patches.substitute<Delayed>(
    timerPromises,
    'setInterval',
    async function* ({ clock }, [ms, value, options]) {
      for (let due = clock.now() + delayOf(ms); ; due += delayOf(ms))
        yield wait(clock, due - clock.now(), options, value);
    },
  );
  patches.substitute<[unknown, Abortable]>(timerPromises, 'setImmediate', ({ clock }, [value, options]) =>
    wait(clock, IMMEDIATE_MS, options, value),
  );
  patches.substitute<[unknown, Abortable]>(timerPromises.scheduler, 'wait', ({ clock }, [ms, options]) =>
    wait(clock, delayOf(ms), options),
  );
  patches.substitute(timerPromises.scheduler, 'yield', ({ clock }) => wait(clock, IMMEDIATE_MS, {}));
  patches.substitute(AbortSignal, 'timeout', ({ clock }, [ms], real) => {
    // Unlike `setTimeout`, this function throws unless the delay is an unsigned 32-bit integer.
    if (typeof ms !== 'number' || ms >>> 0 !== ms) return real();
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
      const error = new Error('The operation was aborted', { cause: signal?.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    if (signal?.aborted) return abort();
    const stopListening = onAbort(signal, abort);
    timer.start(delayMs, () => {
      stopListening();
      resolve(value);
    });
  });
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
