import { LASTING_COPIES_MAX } from '../../../common/memory-factors.ts';
import { capacityOf, type MemoryHooks, memoryHooks } from '../../../common/memory-hooks.ts';
import type { Heap } from '../../../platform/heap.ts';
import { heapOf } from '../../../platform/system/node-heap.ts';
import { type DefinedHooks, definedHooksOf } from '../../base/defined-hooks.ts';
import type { StateMachineHooks } from '../../base/state-machine.ts';
import type { TimedState } from '../../state/time/timed-state.ts';
import { definitionRemedy } from './definition-remedy.ts';
import { type MigratingReplica, MigrationSlot } from './migration-slot.ts';
import { type ThreadMemory, threadMemoryOf } from './thread-memory.ts';

type Platform = { readonly clock?: unknown } | undefined;

/** The memory of one replica's state, and its part in the sum of its thread. It lives as long as the node. */
export class ReplicaMemory {
  readonly hooks: MemoryHooks;
  readonly #thread: ThreadMemory | null;
  readonly #heap: Heap | null;
  #slot: MigrationSlot | null = null;
  #isReleased = false;

  /** Returns null unless the state machine estimates its memory. */
  static of(
    given: StateMachineHooks | undefined,
    timed: TimedState,
    platform: Platform,
  ): ReplicaMemory | null {
    const heap = heapOf(platform);
    const defined = definedHooksOf(given);
    const hooks: MemoryHooks | undefined =
      defined === undefined ? Reflect.get(given ?? {}, memoryHooks) : definedMemory(defined, timed, heap);
    return hooks === undefined ? null : new ReplicaMemory(hooks, heap);
  }

  /** @param heap - Null in a simulation that has no heap. */
  constructor(hooks: MemoryHooks, heap: Heap | null) {
    this.hooks = hooks;
    this.#heap = heap;
    this.#thread = heap && threadMemoryOf(heap);
  }

  /** Like `MemoryHooks.capacity`, from a reading that all groups share. It is infinite in a simulation that has no heap. */
  get recentCapacity(): number {
    if (this.#heap === null) return Number.POSITIVE_INFINITY;
    return this.hooks.capacity({ limit: this.#heap.limit(), used: 0 });
  }

  /** The size to which the other groups of this thread let the state grow, as of the latest `measure` of each. */
  get sharedCapacity(): number {
    return this.#thread?.capacityOf(this) ?? Number.POSITIVE_INFINITY;
  }

  /** The memory of all states on this thread, or 0 without a heap. */
  get threadBytes(): number {
    return this.#thread?.heldBytes ?? 0;
  }

  /** Null without a heap, and unless the state machine is a definition. */
  get slot(): MigrationSlot | null {
    return this.#slot;
  }

  createSlot(replica: Omit<MigratingReplica, 'measure'>): void {
    if (this.#thread !== null)
      this.#slot = new MigrationSlot(this.#thread.slots, { ...replica, measure: () => this.measure() });
  }

  /** See `ThreadMemory.limitDraft`. */
  limitDraft(bytes: number): number {
    return this.#thread?.limitDraft(this, this.#isReleased ? 0 : bytes) ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the size of the state, and enters it in the sum of the thread. */
  measure(): number {
    const size = this.hooks.size();
    const doubled = (this.hooks.doubledSize?.() ?? 0) + (this.#slot?.stalledBytes ?? 0);
    if (!this.#isReleased) this.#thread?.set(this, { size, doubled });
    return size;
  }

  /** Counts a change in the memory of the replica's watches. Returns false if those of the thread now take too much. */
  holdForWatches(bytes: number): boolean {
    return this.#thread?.holdForWatches(bytes) ?? true;
  }

  release(): void {
    this.#isReleased = true;
    this.#thread?.delete(this);
    this.#slot?.close();
  }
}

/** The hooks of a definition have no `grows`, because only the leader's draft shows whether a command enlarges the state. */
function definedMemory(
  defined: DefinedHooks,
  { timers }: TimedState,
  heap: Heap | null,
): MemoryHooks | undefined {
  if (heap === null) return undefined;
  const size = (): number => defined.memoryBytes() + timers.memoryBytes;
  // A draft shares the rows, but has timers of its own.
  const doubledSize = (): number => (defined.evaluation?.isActive() ? timers.memoryBytes : 0);
  return {
    size,
    doubledSize,
    capacity(reading = heap.usage()) {
      const copies = 1 + doubledSize() / Math.max(1, size());
      return capacityOf(reading, size(), 0) * Math.min(1, LASTING_COPIES_MAX / copies);
    },
    noun: 'the state',
    remedy: () => definitionRemedy(defined, timers.memoryBytes),
  };
}
