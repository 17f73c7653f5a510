import type { MemoryHooks } from '../../common/memory-hooks.ts';
import type { Heap } from '../../platform/heap.ts';
import { type ThreadMemory, threadMemoryOf } from './thread-memory.ts';

/** The memory of one replica's state, and its part in the sum of its thread. It lives as long as the node. */
export class ReplicaMemory {
  readonly hooks: MemoryHooks;
  readonly thread: ThreadMemory | null;
  readonly #heap: Heap | null;
  #isReleased = false;

  /** @param heap - Null in a simulation that has no heap. */
  constructor(hooks: MemoryHooks, heap: Heap | null) {
    this.hooks = hooks;
    this.#heap = heap;
    this.thread = heap && threadMemoryOf(heap);
  }

  /** Like `MemoryHooks.capacity`, from a reading that all groups share. It is infinite in a simulation that has no heap. */
  get recentCapacity(): number {
    if (this.#heap === null) return Number.POSITIVE_INFINITY;
    return this.hooks.capacity({ limit: this.#heap.limit(), used: 0 });
  }

  /** The size to which the other groups of this thread let the state grow, as of the latest `measure` of each. */
  get sharedCapacity(): number {
    return this.thread?.capacityOf(this) ?? Number.POSITIVE_INFINITY;
  }

  /** The memory of all states on this thread, or 0 without a heap. */
  get threadBytes(): number {
    return this.thread?.usedBytes ?? 0;
  }

  /** See `ThreadMemory.limitDraft`. */
  limitDraft(bytes: number): number {
    return this.thread?.limitDraft(this, this.#isReleased ? 0 : bytes) ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the size of the state, and enters it in the sum of the thread. */
  measure(): number {
    const size = this.hooks.size();
    const doubled = (this.hooks.doubledSize?.() ?? 0) + (this.hooks.stalledSize?.() ?? 0);
    if (!this.#isReleased) this.thread?.set(this, { size, doubled });
    return size;
  }

  release(): void {
    this.#isReleased = true;
    this.thread?.delete(this);
    this.hooks.release?.();
  }
}
