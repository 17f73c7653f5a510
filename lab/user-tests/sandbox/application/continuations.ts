// Shows when the user's code continues after an `await`, or in a callback of a promise. The stack is empty just before that,
// and need never show the user's line afterwards. So the line is recorded when the code begins to wait.
import { promiseHooks } from 'node:v8';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { captureStack, waitingMethodOf } from '../call-site.ts';
import type { Patches } from '../patches.ts';
import { currentThread, threadWatchers } from './threads.ts';

interface Waiter {
  readonly thread: SimulatedThread;
  readonly awaited: Promise<unknown>;
  readonly site: object;
}

/** These are the frames of Node's hooks, of `then`, of `catch` or `finally`, and of their caller. */
const FRAMES = 4;

/** Reports each continuation of the user's code on a dead thread to the watcher of that thread. */
export function watchContinuations(patches: Patches<SimulatedThread>): void {
  const waiters = new WeakMap<Promise<unknown>, Waiter>();
  const init = (promise: Promise<unknown>, awaited: Promise<unknown> | undefined): void => {
    const thread = awaited && currentThread();
    if (thread !== undefined && threadWatchers.has(thread))
      waiters.set(promise, {
        thread,
        awaited: awaited as Promise<unknown>,
        site: captureStack(init, FRAMES),
      });
  };
  const before = (promise: Promise<unknown>): void => {
    const waiter = waiters.get(promise);
    if (waiter === undefined || waiter.thread.alive) return;
    const { thread, awaited, site } = waiter;
    const report = (): void => threadWatchers.get(thread)?.onWoken(site);
    const method = waitingMethodOf(site);
    // The callback of `catch` does not run if the promise is fulfilled.
    if (method === 'catch') awaited.catch(report);
    else if (method !== null) report();
  };
  const stop = promiseHooks.createHook({ init, before });
  patches.onRestore(() => stop());
}
