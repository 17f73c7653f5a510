import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { currentEnvironment, type TimerClock } from '../environment.ts';

/** The threads for which Node is loading a module, with real I/O. Their simulation waits meanwhile. */
export const loadingThreads = new WeakSet<SimulatedThread>();

/** The loading threads whose module has begun something that only the simulation can finish, such as a timer. */
export const waitingLoaders = new WeakSet<SimulatedThread>();

/** Call it when a thread begins something that takes simulated time. */
export function noteSimulatedWait(thread: SimulatedThread): void {
  if (loadingThreads.has(thread)) waitingLoaders.add(thread);
}

/** Returns the simulated thread of the code that is executing, if it has one. */
export function currentThread(): SimulatedThread | undefined {
  return (currentEnvironment() as { readonly thread?: SimulatedThread } | undefined)?.thread;
}

/** Lets the lab see more of what the code of one thread does. */
export interface ThreadWatcher {
  /** Returns the clock for one new timer. */
  timerClock(): TimerClock;
  /** Called with each new promise, microtask and `nextTick`. */
  onContinuation(): void;
  /** Called when a promise continues the user's code after the thread has died, with the stack at which that code waited. */
  onWoken(site: object): void;
}

export const threadWatchers = new WeakMap<SimulatedThread, ThreadWatcher>();
