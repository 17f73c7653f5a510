import { capacityOf, type MemoryHooks, simulatedHeap } from '../../common/memory-hooks.ts';
import { oldGeneration } from '../../platform/system/node-heap.ts';
import type { DefinedHooks } from '../base/defined-hooks.ts';
import type { TimedState } from './time/timed-state.ts';

/**
 * Returns the memory hooks of a definition, or undefined in a simulation, which must not depend on the real heap. They have no
 * `grows`, because only the leader's draft shows whether a command enlarges the state.
 */
export function definedMemory(
  defined: DefinedHooks,
  timed: TimedState,
  platform: { readonly clock?: unknown } | undefined,
): MemoryHooks | undefined {
  const heap: typeof oldGeneration | undefined = Object(platform)[simulatedHeap];
  if (heap === undefined && platform?.clock !== undefined) return undefined;
  const size = (): number => defined.memoryBytes() + timed.timers.memoryBytes;
  return {
    size,
    capacity: () => capacityOf((heap ?? oldGeneration)(), size(), 0),
    remedy: () =>
      defined.evaluation?.isActive()
        ? 'Commands that enlarge the tables fail until you delete rows'
        : "Only `replicate: 'writes'` keeps the tables from filling its heap. Delete rows",
  };
}
