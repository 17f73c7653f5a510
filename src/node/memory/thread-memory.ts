import {
  BASE_BYTES,
  DRAFTS_SHARE,
  GROUP_BYTES,
  GUARANTEED_SHARE,
  RESERVE_SHARE_MIN,
  STATES_SHARE,
  WATCHES_SHARE,
} from '../../common/memory-factors.ts';
import { heldValuesOf } from '../../common/watches/held-values.ts';
import { CallerHoldings } from '../../platform/caller-holdings.ts';
import type { Heap } from '../../platform/heap.ts';

/** The memory of one group's state, in bytes. */
export interface GroupMemory {
  readonly size: number;
  /** See `MemoryHooks.doubledSize`. It includes the writes of a stalled migration. */
  readonly doubled: number;
}

const EMPTY: GroupMemory = { size: 0, doubled: 0 };

/**
 * Adds up the states of the groups that share one heap. It reserves a second copy only for the largest, because a member
 * needs that copy only while it migrates a group, and only one large group has a migration slot at a time.
 */
export class ThreadMemory {
  /** The memory that the replicas of this thread keep for watches. */
  readonly watched = new CallerHoldings();
  readonly #heapBytes: () => number;
  readonly #groups = new Map<object, GroupMemory>();
  /** The sum of the sizes, with their doubled parts. */
  #usedBytes = 0;
  /** The group that needs the largest reserve. It is undefined if that group has shrunk, until it is next needed. */
  #largest: object | undefined;
  /** The size of the entries in each draft that has any, and their sum. */
  readonly #drafts = new Map<object, number>();
  #draftBytes = 0;

  constructor(heapBytes: () => number) {
    this.#heapBytes = heapBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get roomBytes(): number {
    return Math.max(0, this.#heapBytes() - BASE_BYTES);
  }

  /** Notes the size of the entries that a group's draft holds, and returns the size that it may hold. */
  limitDraft(group: object, bytes: number): number {
    const othersBytes = this.#draftBytes - (this.#drafts.get(group) ?? 0);
    this.#draftBytes = othersBytes + bytes;
    if (bytes === 0) this.#drafts.delete(group);
    else this.#drafts.set(group, bytes);
    const share = DRAFTS_SHARE * this.roomBytes;
    return Math.max(share / Math.max(1, this.#groups.size), share - othersBytes);
  }

  get watchedBytesMax(): number {
    return WATCHES_SHARE * this.roomBytes;
  }

  /** @param group - Any object that stands for the group. */
  set(group: object, memory: GroupMemory): void {
    const before = this.#groups.get(group) ?? EMPTY;
    this.#usedBytes += usedBytesOf(memory) - usedBytesOf(before);
    this.#groups.set(group, memory);
    if (this.#largest === group && reserveOf(memory) < reserveOf(before)) this.#largest = undefined;
    else if (this.#largest !== undefined && reserveOf(memory) > this.#reserveOf(this.#largest))
      this.#largest = group;
  }

  delete(group: object): void {
    this.#usedBytes -= usedBytesOf(this.#groups.get(group) ?? EMPTY);
    this.#groups.delete(group);
    this.limitDraft(group, 0);
    if (this.#largest === group) this.#largest = undefined;
  }

  /** Returns the size to which a group can grow if the others stay as they are. */
  capacityOf(group: object): number {
    if (this.#groups.size <= 1) return Number.POSITIVE_INFINITY;
    const own = this.#groups.get(group) ?? EMPTY;
    const othersBytes = this.#usedBytes - usedBytesOf(own) + GROUP_BYTES * (this.#groups.size - 1);
    const room = this.roomBytes;
    const free = STATES_SHARE * room - othersBytes;
    this.#largest ??= this.#findLargest();
    // The largest group reserves its own copy, which `asLargest` covers.
    const reserve = Math.max(
      RESERVE_SHARE_MIN * room,
      this.#largest === group ? 0 : this.#reserveOf(this.#largest),
    );
    const besideLargest = free - reserve - own.doubled;
    const asLargest = free / 2;
    return Math.max(Math.min(besideLargest, asLargest), (GUARANTEED_SHARE * room) / this.#groups.size);
  }

  #reserveOf(group: object | undefined): number {
    return reserveOf((group && this.#groups.get(group)) ?? EMPTY);
  }

  #findLargest(): object | undefined {
    let largest: object | undefined;
    let largestBytes = -1;
    for (const [group, memory] of this.#groups)
      if (reserveOf(memory) > largestBytes) [largest, largestBytes] = [group, reserveOf(memory)];
    return largest;
  }
}

function usedBytesOf({ size, doubled }: GroupMemory): number {
  return size + doubled;
}

/** Returns the memory that completes a second copy of the state. */
function reserveOf({ size, doubled }: GroupMemory): number {
  return Math.max(0, size - doubled);
}

const threads = new WeakMap<Heap, ThreadMemory>();

/** Returns the one `ThreadMemory` of a heap. Each simulated process has its own heap, so runs do not affect each other. */
export function threadMemoryOf(heap: Heap): ThreadMemory {
  return threads.getOrInsertComputed(heap, () => {
    const memory = new ThreadMemory(() => heap.limit());
    heldValuesOf(heap).statesBytes = () => memory.usedBytes;
    return memory;
  });
}
