import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Random } from '../../../src/platform/random.ts';
import { type Callee, callerOf } from './call-site.ts';

/**
 * The clocks, randomness and timers that a piece of the user's code sees: a state machine instance, a script or a thread of
 * an application. Each has its own, so runs are repeatable, and two replicas never agree by accident. Without an optional
 * member, the functions that it covers stay real.
 */
export interface Environment {
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Returns the time of `performance.now`. Default: `now`. */
  readonly monotonicNow?: () => number;
  /** Whether `now` also answers the `now` method of a `Date` class that was saved before the test, as a test runner's is. */
  readonly reachesSavedDate?: boolean;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Answers the global `crypto.randomUUID`. Default: each digit is drawn with `random`. */
  readonly uuid?: () => string;
  readonly seeded?: SeededSources;
  /** Identifies the simulated process, which has its own `navigator.locks` and `sessionStorage`. */
  readonly process?: object;
  /** Called on each use of something that can differ between two servers. */
  readonly onUse?: (use: Use) => void;
  /** Returns the clock for one new timer, or null if it stays real. `isImported` is set for a call through a named import. */
  readonly timerClock?: (isImported: boolean) => TimerClock | null;
  /** Returns a function that takes the callbacks of the global timers instead of scheduling them, or null. */
  readonly captureTimers?: () => ((timer: CapturedTimer) => void) | null;
  /** Set for a query, which may yield to the event loop. It takes precedence over `captureTimers`. */
  readonly onYield?: OnYield;
  /** Returns the function that delivers the result of a new computation, or null if Node is to deliver it in real time. */
  readonly computer?: () => Computer | null;
  /** Called with each new promise, microtask and `nextTick`, while `watchResources` is installed. */
  readonly onContinuation?: (resource: object) => void;
  /** Likewise called with any other async resource, unless `computer` has taken it. */
  readonly onResource?: (type: string, resource: object, asyncId: number) => void;
  /** Whether errors get no stack. Capturing that of a refusal costs more than most handlers do. */
  readonly omitsStacks?: boolean;
}

/** The values of `node:crypto`, `crypto.getRandomValues` and the clocks of `process`. */
export interface SeededSources {
  /** Returns the result of `process.uptime`, in seconds. */
  readonly uptime: () => number;
  readonly uptimeNs: () => number;
  /** Returns the stream for a draw, given the buffer that it fills or the number of its bytes. */
  readonly streamFor: (target: ArrayBufferView | number, hasCallback: boolean) => Random;
  /** Returns the function that schedules the callback of a draw, or null if such a draw stays real. */
  readonly scheduler?: () => ((callback: () => void) => void) | null;
  /** Whether the real function is called first, so that invalid arguments throw. */
  readonly checksArguments: boolean;
}

/** A use of something that can differ between two servers. */
export interface Use {
  readonly what: string;
  /** Only time and chance differ between the instances of a test. The others differ between real servers. */
  readonly source: 'time or chance' | 'the time zone' | 'the locale' | 'the host' | 'local files';
  /** Returns the caller's source location, or null if the caller is Node or Kontiki. Call it during the use. */
  readonly locate: () => string | null;
}

/** A timer callback that a state machine scheduled, captured so that the test can run it. */
export interface CapturedTimer {
  /** The source location of the call that set the timer. */
  readonly where: string;
  /** Runs the callback, unless the timer has been cleared. */
  readonly run: () => unknown;
}

export type TimerClock = Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;

/** Takes the callback of `setImmediate`, in place of the event loop. */
export type OnYield = (resume: () => void) => void;

/** Calls `next` in a later event, and stops the simulation until `work` has settled. */
export type Computer = (work: Promise<unknown>, next: () => void) => void;

const context = new AsyncLocalStorage<Environment | undefined>();
const ended = new WeakSet<Environment>();
/** Whether a use is being reported. Formatting its stack trace may read files, which is not a use. */
let isReporting = false;

/** Runs `call` and all that it starts in an environment, or with the real globals if that is undefined. */
export function withEnvironment<T>(environment: Environment | undefined, call: () => T): T {
  if (environment?.omitsStacks !== true) return context.run(environment, call);
  const { stackTraceLimit } = Error;
  // With a limit of 0, V8 would still inspect a frame.
  Reflect.set(Error, 'stackTraceLimit', undefined);
  try {
    return context.run(environment, call);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Returns the environment of the code that is executing. Other code, such as a test runner's, has none. */
export function currentEnvironment(): Environment | undefined {
  const environment = context.getStore();
  return environment === undefined || isReporting || ended.has(environment) ? undefined : environment;
}

/** Returns the time of `performance.now` in an environment. */
export function monotonicNowOf({ now, monotonicNow = now }: Environment): number {
  return monotonicNow();
}

/** Gives the real globals to the code that outlives its test. */
export function endEnvironment(environment: Environment): void {
  ended.add(environment);
}

export function isInEndedEnvironment(): boolean {
  return ended.has(context.getStore() as Environment);
}

/** Reports a use by the code that has called the running function `callee`. */
export function reportUse({ onUse }: Environment, what: string, source: Use['source'], callee: Callee): void {
  if (onUse === undefined) return;
  isReporting = true;
  try {
    onUse({ what, source, locate: () => callerOf(callee) });
  } finally {
    isReporting = false;
  }
}
