import { AsyncLocalStorage } from 'node:async_hooks';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { type Callee, callerOf, forgetCallers } from '../nondeterminism/call-site.ts';
import { observeSources, type Substitute } from '../nondeterminism/observe-sources.ts';
import { isLocalDate } from '../nondeterminism/sources.ts';
import type { Use } from '../nondeterminism/uses.ts';
import { clearedTimers, interceptYields, type OnYield } from './yields.ts';

/** The simulated clock, randomness and timers that one state machine instance sees. */
export interface Environment {
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Returns the time of `performance.now`. Default: `now`. */
  readonly monotonicNow?: () => number;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Called on each use of something that can differ between two servers. */
  readonly onUse: (use: Use) => void;
  /**
   * Returns a function that captures timer callbacks instead of scheduling them, or null if timers should run
   * normally.
   */
  readonly captureTimers?: () => ((timer: CapturedTimer) => void) | null;
  /** Set for a query, which may yield to the event loop. It takes precedence over `captureTimers`. */
  readonly onYield?: OnYield;
  /** Without this, the sources that are only observed, such as `node:crypto`, return their real values. */
  readonly substitute?: Substitute;
  /** Whether errors get no stack. Capturing that of a refusal costs more than most handlers do. */
  readonly omitsStacks?: boolean;
  /** Once this is set, code that outlives its test gets the real implementations. */
  hasEnded?: boolean;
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
  if (environment.omitsStacks !== true) return current.run(environment, call);
  const { stackTraceLimit } = Error;
  // With a limit of 0, V8 would still inspect a frame.
  Reflect.set(Error, 'stackTraceLimit', undefined);
  try {
    return current.run(environment, call);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Returns whether the code that is executing has outlived its environment. */
export function isInEndedEnvironment(): boolean {
  return current.getStore()?.hasEnded === true;
}

function activeEnvironment(): Environment | undefined {
  const environment = current.getStore();
  return environment?.hasEnded === true ? undefined : environment;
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
  const noopTimer = globalThis.setTimeout.bind(globalThis, () => {}, 0);
  for (const name of SETTERS) Reflect.set(globalThis, name, interceptedSetter(name, noopTimer));
  for (const name of CLEARERS) Reflect.set(globalThis, name, interceptedClearer(name));
  const stopObserving = observeSources(report, substitute, () =>
    interceptYields(() => activeEnvironment()?.onYield),
  );
  const replicaDate = interceptedDate(before.Date);
  globalThis.Date = replicaDate;
  before.Date.prototype.constructor = replicaDate;
  Math.random = simulated('Math.random()', ({ random }) => random(), before.random);
  performance.now = simulated('performance.now()', ({ now, monotonicNow = now }) => monotonicNow(), clock);
  crypto.randomUUID = simulated('crypto.randomUUID()', uuidOf, ids);
  return () => {
    stopObserving();
    forgetCallers();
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

/** Whether a use is being reported. Formatting its stack trace may read files, which is not a use. */
let isReporting = false;

/** Reports a use to the state machine instance that is running, if any. */
function report(what: string, source: Use['source'], callee: Callee): void {
  const environment = activeEnvironment();
  if (environment === undefined || isReporting) return;
  isReporting = true;
  try {
    environment.onUse({ what, source, locate: () => callerOf(callee) });
  } finally {
    isReporting = false;
  }
}

function substitute(name: string, given: readonly unknown[], real: unknown): unknown {
  const environment = activeEnvironment();
  return environment?.substitute === undefined ? real : environment.substitute(name, given, real);
}

/** Returns a function that gives a state machine under test the value of `answer`, and any other caller the real one. */
function simulated<T>(what: string, answer: (environment: Environment) => T, real: () => T): () => T {
  const call = (): T => {
    report(what, 'time or chance', call);
    const environment = activeEnvironment();
    return environment === undefined || isReporting ? real() : answer(environment);
  };
  return call;
}

function interceptedDate(date: DateConstructor): DateConstructor {
  const timeIn = (environment: Environment): number => Math.floor(environment.now());
  const now = simulated('Date.now()', timeIn, () => date.now());
  const construct = (target: DateConstructor, given: unknown[], newTarget: Callee): object => {
    const environment = activeEnvironment();
    const readsClock = environment !== undefined && given.length === 0;
    if (readsClock) report('new Date()', 'time or chance', construct);
    else if (isLocalDate(given)) report('new Date(...)', 'the time zone', construct);
    return Reflect.construct(target, readsClock ? [timeIn(environment)] : given, newTarget);
  };
  return new Proxy(date, {
    construct,
    apply: simulated(
      'Date()',
      (environment) => new date(timeIn(environment)).toString(),
      () => date(),
    ),
    get: (target, key, receiver) => (key === 'now' ? now : Reflect.get(target, key, receiver)),
  });
}

const SETTERS = ['setTimeout', 'setInterval', 'setImmediate'] as const;
const CLEARERS = ['clearTimeout', 'clearInterval', 'clearImmediate'] as const;

/** @param noopTimer - Starts a real timer that does nothing, whose handle replaces that of a captured one. */
const interceptedSetter = (name: (typeof SETTERS)[number], noopTimer: () => object): unknown =>
  new Proxy<(...given: unknown[]) => object>(globalThis[name] as never, {
    apply: function set(target, _this, [callback, ...given]: unknown[]): object {
      const keep = activeEnvironment()?.captureTimers?.() ?? null;
      if (keep === null || typeof callback !== 'function') return target(callback, ...given);
      const handle = noopTimer();
      const values = name === 'setImmediate' ? given : given.slice(1);
      keep({
        where: callerOf(set) ?? 'an unknown location',
        run: () => (clearedTimers.has(handle) ? undefined : callback(...values)),
      });
      return handle;
    },
  });

const interceptedClearer = (name: (typeof CLEARERS)[number]): unknown =>
  new Proxy<(handle: unknown) => void>(globalThis[name] as never, {
    apply(target, _this, [handle]: unknown[]) {
      if (typeof handle === 'object' && handle !== null) clearedTimers.add(handle);
      target(handle);
    },
  });

function uuidOf({ random }: Environment): ReturnType<typeof crypto.randomUUID> {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => Math.floor(random() * 16).toString(16)).join('');
  return `${digits(8)}-${digits(4)}-4${digits(3)}-8${digits(3)}-${digits(12)}`;
}
