import { AsyncLocalStorage } from 'node:async_hooks';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';

/** The simulated clock, randomness and timers that one state machine instance sees. */
export interface Environment {
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /**
   * Called on each use of the clock or of randomness, with the name of the function and the caller's source
   * location.
   */
  readonly onUse: (what: string, where: string) => void;
  /**
   * Returns a function that captures timer callbacks instead of scheduling them, or null if timers should run
   * normally.
   */
  readonly captureTimers?: () => ((timer: CapturedTimer) => void) | null;
}

/** A timer callback that a state machine scheduled, captured so that the test can run it. */
export interface CapturedTimer {
  /** The source location of the call that set the timer. */
  readonly where: string;
  /** Runs the callback, unless the timer has been cleared. */
  readonly run: () => unknown;
}

/**
 * The environment of the state machine instance that is currently running. During a test, `Date`,
 * `Math.random` and the other sources of time and randomness use this environment. Each instance has its own
 * clock and random stream, so runs are repeatable and two replicas never agree by accident. Code that runs
 * outside `withEnvironment`, including the test runner, still gets the real implementations.
 */
const current = new AsyncLocalStorage<Environment>();

export function withEnvironment<T>(environment: Environment, call: () => T): T {
  return current.run(environment, call);
}

/** Returns a random number in [0, 1) with 53 bits of precision, like `Math.random`. */
export function randomFraction(random: SimulatedRandom): number {
  return (random.integer(0, 2 ** 26) * 2 ** 27 + random.integer(0, 2 ** 27)) / 2 ** 53;
}

/**
 * Intercepts the global sources of time and randomness until the returned function is called. Calls may
 * overlap: the last release restores the previous globals, including any fake timers.
 */
export function interceptTimeAndRandomness(): () => void {
  if (users === 0) restoreGlobals = replaceGlobals();
  users += 1;
  let isReleased = false;
  return () => {
    if (isReleased) return;
    isReleased = true;
    users -= 1;
    if (users === 0) restoreGlobals();
  };
}

let users = 0;
let restoreGlobals = (): void => {};

function replaceGlobals(): () => void {
  const before = { Date: globalThis.Date, random: Math.random };
  const [clock, ids] = [performance.now.bind(performance), crypto.randomUUID.bind(crypto)];
  // `performance.now` and `crypto.randomUUID` normally live on a prototype. Save any own property that
  // overrides them, so that it can be restored afterwards.
  const descriptors = [
    [performance, 'now', Object.getOwnPropertyDescriptor(performance, 'now')],
    [crypto, 'randomUUID', Object.getOwnPropertyDescriptor(crypto, 'randomUUID')],
  ] as const;
  const timers = [...SETTERS, ...CLEARERS].map((name) => [name, globalThis[name]] as const);
  const cleared = new WeakSet<object>();
  const noopTimer = globalThis.setTimeout.bind(globalThis, () => {}, 0);
  for (const name of SETTERS) Reflect.set(globalThis, name, interceptedSetter(name, { noopTimer, cleared }));
  for (const name of CLEARERS) Reflect.set(globalThis, name, interceptedClearer(name, cleared));
  const replicaDate = interceptedDate(before.Date);
  globalThis.Date = replicaDate;
  before.Date.prototype.constructor = replicaDate;
  Math.random = () => intercept('Math.random()', ({ random }) => random()) ?? before.random();
  performance.now = () => intercept('performance.now()', ({ now }) => now()) ?? clock();
  crypto.randomUUID = () => intercept('crypto.randomUUID()', uuidOf) ?? ids();
  return () => {
    globalThis.Date = before.Date;
    before.Date.prototype.constructor = before.Date;
    Math.random = before.random;
    for (const [name, real] of timers) Reflect.set(globalThis, name, real);
    for (const [of, name, descriptor] of descriptors) {
      Reflect.deleteProperty(of, name);
      if (descriptor !== undefined) Object.defineProperty(of, name, descriptor);
    }
  };
}

/**
 * Handles a call to the clock or to a source of randomness. If the caller is a state machine under test,
 * records the call and returns the simulated value that `answer` computes. Otherwise returns undefined, so
 * that the real function is used.
 */
function intercept<T>(what: string, answer: (environment: Environment) => T): T | undefined {
  const environment = current.getStore();
  if (environment === undefined) return undefined;
  environment.onUse(what, callerOf(new Error().stack));
  return answer(environment);
}

const now = (what: string): number | undefined =>
  intercept(what, (environment) => Math.floor(environment.now()));

const interceptedDate = (date: DateConstructor): DateConstructor =>
  new Proxy(date, {
    construct(target, given: [], newTarget) {
      const moment = given.length === 0 ? now('new Date()') : undefined;
      return Reflect.construct(target, moment === undefined ? given : [moment], newTarget);
    },
    apply(target) {
      const moment = now('Date()');
      return moment === undefined ? target() : new target(moment).toString();
    },
    get(target, key, receiver) {
      if (key === 'now') return () => now('Date.now()') ?? target.now();
      return Reflect.get(target, key, receiver);
    },
  });

const SETTERS = ['setTimeout', 'setInterval', 'setImmediate'] as const;
const CLEARERS = ['clearTimeout', 'clearInterval', 'clearImmediate'] as const;

interface Handles {
  /**
   * Starts a real timer that does nothing and returns its handle. A state machine whose timer callback is
   * captured gets this handle as a substitute.
   */
  readonly noopTimer: () => object;
  readonly cleared: WeakSet<object>;
}

const interceptedSetter = (name: (typeof SETTERS)[number], { noopTimer, cleared }: Handles): unknown =>
  new Proxy<(...given: unknown[]) => object>(globalThis[name] as never, {
    apply(target, _this, [callback, ...given]: unknown[]) {
      const keep = current.getStore()?.captureTimers?.() ?? null;
      if (keep === null || typeof callback !== 'function') return target(callback, ...given);
      const handle = noopTimer();
      const values = name === 'setImmediate' ? given : given.slice(1);
      keep({
        where: callerOf(new Error().stack),
        run: () => (cleared.has(handle) ? undefined : callback(...values)),
      });
      return handle;
    },
  });

const interceptedClearer = (name: (typeof CLEARERS)[number], cleared: WeakSet<object>): unknown =>
  new Proxy<(handle: unknown) => void>(globalThis[name] as never, {
    apply(target, _this, [handle]: unknown[]) {
      if (typeof handle === 'object' && handle !== null) cleared.add(handle);
      target(handle);
    },
  });

function uuidOf({ random }: Environment): ReturnType<typeof crypto.randomUUID> {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => Math.floor(random() * 16).toString(16)).join('');
  return `${digits(8)}-${digits(4)}-4${digits(3)}-8${digits(3)}-${digits(12)}`;
}

/** Returns the first stack frame that is neither in this file nor in Node itself. */
function callerOf(stack = ''): string {
  const lines = stack.split('\n').slice(1);
  const caller = lines.find((line) => !line.includes(thisFile) && !/\((node:|<anonymous>)/.test(line));
  return caller?.trim().replace(/^at /, '') ?? 'an unknown location';
}

const thisFile = import.meta.url.replace(/\?.*$/, '').replace(/^file:\/\//, '');
