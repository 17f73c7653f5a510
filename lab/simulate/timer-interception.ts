import { AsyncResource } from 'node:async_hooks';
import { Timer } from '../../src/platform/timer.ts';
import { Patches } from '../service-under-faults/sandbox/context.ts';
import { IMMEDIATE_MS, simulateTimers, type TimerClock } from '../service-under-faults/sandbox/timers.ts';

/** If a script is executing, returns the object whose `clock` creates the clock for one new timer. */
type ClockFinder = () => { readonly clock: TimerClock } | undefined;

const finders = new Set<ClockFinder>();
const patches = new Patches(() => {
  for (const find of finders) {
    const found = find();
    if (found !== undefined) return found;
  }
  return undefined;
});

/** Replaces Node's timer functions, or the fake ones, until the returned function is called. Calls may overlap. */
export function interceptTimers(find: ClockFinder): () => void {
  if (finders.size === 0) simulateTimers(patches);
  finders.add(find);
  return () => {
    finders.delete(find);
    if (finders.size === 0) patches.restore();
  };
}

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
 * Moves the callback of a real timer that is being constructed to a simulated clock. This covers the functions that
 * cannot be replaced, such as a named import or `const sleep = promisify(setTimeout)`.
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
