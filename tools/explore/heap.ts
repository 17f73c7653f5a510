import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { nodeHeap } from '../../src/platform/system/node-heap.ts';

/** Returns whether a search must stop growing, because Node aborts the process when its heap is full. */
export function isHeapNearlyFull(): boolean {
  if (usedShare() < 0.8) return false;
  // Much of the heap may be garbage, such as the states of an earlier search. The second threshold is lower, so
  // that a search that goes on does not need another collection at once.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return usedShare() > 0.7;
}

function usedShare(): number {
  return getHeapStatistics().used_heap_size / nodeHeap.limit();
}
