import { AsyncResource } from 'node:async_hooks';
import { Timer } from '../../../../src/platform/timer.ts';
import { lineOf, ownLineOf } from '../call-site.ts';
import type { TimerClock } from '../environment.ts';
import { IMMEDIATE_MS } from '../timers.ts';

/** The fields of Node's `Timeout` and `Immediate`. */
interface NodeTimer {
  readonly _idleTimeout?: number;
  readonly _timerArgs?: unknown[];
  readonly _argv?: unknown[];
  _repeat: number | null;
  refresh(): unknown;
  ref(): unknown;
  unref(): unknown;
}

/**
 * Whether the timer that is being constructed at `site` should be simulated. A package that saves `setTimeout` means to avoid fake
 * timers, as a test runner does for its own timeouts, so its timers stay real.
 */
export function isUsersTimer(site: object): boolean {
  const frames = String(Object(site).stack).split('\n');
  const caller = frames.find((stack) => lineOf({ stack }) !== null);
  const isAwaited = frames.some((frame) => /node:(timers\/promises|internal\/blob)/.test(frame));
  return isAwaited || ownLineOf({ stack: caller }) !== null;
}

/**
 * Moves the callback of a real timer that is being constructed to a simulated clock. This covers the named imports,
 * and the functions that cannot be replaced, such as `const sleep = promisify(setTimeout)`.
 */
export function adoptTimer(resource: object, clock: TimerClock): void {
  const real = resource as NodeTimer;
  const isImmediate = real._idleTimeout === undefined;
  const field = isImmediate ? '_onImmediate' : '_onTimeout';
  const callback = Reflect.get(real, field);
  const delayMs = real._idleTimeout ?? IMMEDIATE_MS;
  const repeats = Boolean(real._repeat);
  const timer = new Timer(clock);
  let isCleared = false;
  let hasRunInNode = false;
  const fire = AsyncResource.bind(() => {
    if (repeats) real.refresh();
    callback.apply(real, real._timerArgs ?? real._argv ?? []);
  }, 'KontikiTimer');
  Object.defineProperty(real, field, {
    get: () => () => {
      hasRunInNode = true;
    },
    // Node erases the callback to clear a timer, but also after it has run an immediate.
    set: () => {
      isCleared ||= !(isImmediate && hasRunInNode);
      if (isCleared) timer.stop();
    },
  });
  real.refresh = () => {
    if (!isCleared) timer.start(delayMs, fire);
    return real;
  };
  real.refresh();
  // The real timer must not keep the test's process alive.
  real._repeat = null;
  real.unref();
  real.ref = () => real;
}
