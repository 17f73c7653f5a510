/** How many bytes of long-lived objects a thread may have, and how many it has, including garbage. */
export interface HeapUsage {
  readonly limit: number;
  readonly used: number;
  /** The bytes of the young generation, which are mostly garbage, and no part of `used`. Default: none. */
  readonly young?: number;
}

/** The heap of one thread. Replicas that get the same object share its memory. This interface is not public. */
export interface Heap {
  /** Takes a new reading, which is slow. */
  usage(): HeapUsage;
  /** Returns the `limit` alone, quickly enough for every request. */
  limit(): number;
  /** Collects all garbage, which blocks the thread for seconds if the heap is large. A simulated heap has no garbage. */
  collect?(): void;
  /** Notes the full garbage collections of this thread, until the result is closed. A simulated heap has none. */
  watchCollections?(): CollectionWatch;
}

export interface CollectionWatch {
  /** Resolves with the time for which full collections have blocked this thread in the `forMs` before this call. */
  pausedMsWithin(forMs: number): Promise<number>;
  close(): void;
}

/** The key under which the `platform` option of a simulated process holds its `Heap`. */
export const simulatedHeap: unique symbol = Symbol.for('kontiki.heap');
