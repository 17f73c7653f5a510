import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { currentEnvironment } from '../environment.ts';

/** The threads for which Node is loading a module, with real I/O. Their simulation waits meanwhile. */
export const loadingThreads = new WeakSet<SimulatedThread>();

/** Returns the simulated thread of the code that is executing, if it has one. */
export function currentThread(): SimulatedThread | undefined {
  return (currentEnvironment() as { readonly thread?: SimulatedThread } | undefined)?.thread;
}
