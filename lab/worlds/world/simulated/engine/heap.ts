import type { Heap } from '../../../../../src/platform/heap.ts';

/** Returns the heap of one simulated process. Nothing but its replicas' states takes memory in it. */
export function heapWithLimit(limit: number): Heap {
  return { usage: () => ({ limit, used: 0 }), limit: () => limit };
}
