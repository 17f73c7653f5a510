// The contract between the node and a state machine that keeps its state in memory. It is not public: only
// `coordination()` and definitions have it.

/** The key of the `MemoryHooks` among a state machine's hooks. */
export const memoryHooks: unique symbol = Symbol.for('kontiki.memory');

/** The key under which a simulated platform replaces `oldGeneration`. */
export const simulatedHeap: unique symbol = Symbol.for('kontiki.heap');

/** How many bytes of long-lived objects a thread may have, and how many it has. */
export interface Heap {
  readonly limit: number;
  readonly used: number;
}

export interface MemoryHooks {
  /** Estimates the memory that the state takes, in bytes. It is about the same on all members. */
  size(): number;
  /** The part of `size` that a leader holds twice at all times. Default: none. */
  doubledSize?(): number;
  /**
   * The largest `size` that this member can hold at present, if its thread has no other group.
   *
   * @param heap - Takes the place of a new reading of the heap, which is slow.
   */
  capacity(heap?: Heap): number;
  /** Whether a command, which may be malformed, must be refused while a member is short of memory. */
  grows?(command: unknown): boolean;
  /** Says what takes the most, what happens during a shortage, and what to delete. The default is the text for a store of keys. */
  remedy?(): string;
}

/** The memory that a member needs with an empty state. */
export const BASE_BYTES = 24 * 2 ** 20;
/** A member holds two states while it migrates, or changes a state that a snapshot is reading, and the garbage collector needs room as well. */
const STATE_SHARE = 0.4;
/** V8 collects before garbage takes more than half of the free heap, so beyond this share most of the heap is in use. */
const FULL_SHARE = 0.92;

/** Returns the `capacity` of a state that takes `size` bytes now, and needs `reservedBytes` beside it. */
export function capacityOf({ limit, used }: Heap, size: number, reservedBytes: number): number {
  const share = Math.max(0, STATE_SHARE * (limit - BASE_BYTES - Math.min(reservedBytes, limit / 4)));
  // Something else on this thread may have filled the heap.
  return used > FULL_SHARE * limit ? Math.min(share, size) : share;
}
