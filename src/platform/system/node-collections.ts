import { constants, type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import type { CollectionWatch } from '../heap.ts';

/** A question is answered within two turns of the event loop, so only the latest collections matter. */
const COLLECTIONS_MAX = 32;

/** The latest full collections of this thread. All watches share one observer, because a host can have thousands of groups. */
const collections: PerformanceEntry[] = [];
const observer = new PerformanceObserver((list) => record(list.getEntries()));
const watches = new Set<CollectionWatch>();

/** See `Heap.watchCollections`. */
export function watchCollections(): CollectionWatch {
  const watch: CollectionWatch = {
    pausedMsWithin,
    close() {
      if (watches.delete(watch) && watches.size === 0) observer.disconnect();
    },
  };
  if (watches.add(watch).size === 1) observer.observe({ type: 'gc' });
  return watch;
}

async function pausedMsWithin(forMs: number): Promise<number> {
  const to = performance.now();
  // Node.js reports a collection before the immediates of the next check phase, and the present one may have begun already.
  await setImmediate();
  await setImmediate();
  record(observer.takeRecords());
  let pausedMs = 0;
  for (const { startTime, duration } of collections)
    pausedMs += Math.max(0, Math.min(startTime + duration, to) - Math.max(startTime, to - forMs));
  return pausedMs;
}

function record(entries: readonly PerformanceEntry[]): void {
  for (const entry of entries)
    if (Object(entry).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) collections.push(entry);
  collections.splice(0, collections.length - COLLECTIONS_MAX);
}
