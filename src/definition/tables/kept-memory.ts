import { KEPT_CHECKED_SHARE, KEPT_SHARE, ROOM_SHARE_MIN } from '../../common/memory-factors.ts';
import type { Heap, HeapUsage } from '../../platform/heap.ts';

/** A decoded row can take this many times its encoding. */
const DECODED_FACTOR_MAX = 100;
/** So the heap grows by a few MiB at most between two readings, apart from the row that follows a reading. */
const READING_EVERY_BYTES = 32 * 1024;
/** A decoded row takes about this much, however short its encoding is. */
const ROW_BYTES_MIN = 64;

export interface Excess {
  readonly keptBytes: number;
  /** The memory that was free for the handler. */
  readonly roomBytes: number;
}

/**
 * Measures the memory that the running handler keeps. Only the garbage collector knows whether a handler still refers to a row,
 * so this watches the heap while the handler reads.
 *
 * A row that the handler drops dies young, so the old generation grows only by what it keeps, or has kept for a while. A reading
 * includes that garbage, so it only decides when to collect. The verdict comes from the heap after that collection.
 */
export class KeptMemory {
  #unreadBytes = 0;
  /** The lowest size of the old generation during this run. Any earlier reading includes more of the garbage that preceded it. */
  #baseBytes = Number.POSITIVE_INFINITY;

  /** Called before a query, a command, a timer or a migration runs. */
  begin(): void {
    this.#unreadBytes = 0;
    this.#baseBytes = Number.POSITIVE_INFINITY;
  }

  /** Excludes memory that has a limit of its own from what the handler keeps. */
  exclude(bytes: number): void {
    this.#baseBytes += bytes;
  }

  /** Counts a row of this encoded length, and returns whether `excess` is due. */
  isDueAfter(length: number): boolean {
    this.#unreadBytes += ROW_BYTES_MIN + length;
    return this.#unreadBytes >= READING_EVERY_BYTES;
  }

  /**
   * Returns null unless the handler keeps too much.
   *
   * @param length - The encoded length of the row that the handler gets next.
   */
  excess(heap: Heap, length: number): Excess | null {
    this.#unreadBytes = 0;
    const usage = heap.usage();
    const { keptBytes, roomBytes } = this.#measure(usage);
    // A large row may need more than the room that is left beyond the usual share.
    const share = Math.min(KEPT_CHECKED_SHARE, 1 - (DECODED_FACTOR_MAX * length) / roomBytes);
    // If the handler keeps the young objects too, they can fill a small heap in one step.
    if (keptBytes + (usage.young ?? 0) <= Math.max(KEPT_SHARE, share) * roomBytes) return null;
    heap.collect?.();
    const after = this.#measure(heap.usage());
    return after.keptBytes > KEPT_SHARE * after.roomBytes ? after : null;
  }

  #measure({ limit, used }: HeapUsage): Excess {
    this.#baseBytes = Math.min(this.#baseBytes, used);
    const roomBytes = Math.max(limit - this.#baseBytes, ROOM_SHARE_MIN * limit);
    return { keptBytes: used - this.#baseBytes, roomBytes };
  }
}
