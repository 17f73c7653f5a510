import { Buffer } from 'node:buffer';
import type { Allocate } from '../../transport/wire/byte-writer.ts';

/**
 * Returns an allocator for values that are released in the order in which they were allocated, such as the commands of one
 * log or the events of one stream. Small ones share a buffer, because a separate buffer would cost more than the bytes
 * themselves, both at allocation and in every garbage collection. One value keeps its whole buffer alive, so values with
 * different lifetimes need different allocators.
 *
 * @param dropped - Counts the values that were released early, such as refused commands. While that happens to more than
 *   a quarter of them, each gets a buffer of its own.
 */
export function logMemory(dropped: () => number = () => 0): Allocate {
  let shared = new ArrayBuffer(0);
  let used = 0;
  let droppedBefore = 0;
  let separateLeft = 0;
  return (length) => {
    if (length > SMALL_BYTES_MAX) return Buffer.allocUnsafeSlow(length);
    const newlyDropped = dropped() - droppedBefore;
    if (newlyDropped > 0 || separateLeft > 0) {
      droppedBefore += newlyDropped;
      separateLeft = Math.min(separateLeft + SEPARATE_PER_DROP * newlyDropped, SEPARATE_MAX) - 1;
      return Buffer.allocUnsafeSlow(length);
    }
    if (used + length > shared.byteLength) {
      // The buffers grow, so that each of many quiet groups does not hold a full one.
      shared = new ArrayBuffer(Math.min(2 * Math.max(shared.byteLength, length), SHARED_BYTES_MAX));
      used = 0;
    }
    used += length;
    return Buffer.from(shared, used - length, length);
  };
}

/** The most memory that a single small value can keep alive. */
const SHARED_BYTES_MAX = 16 * 1024;
/** A larger value always gets a buffer of its own. */
export const SMALL_BYTES_MAX = 1024;
const SEPARATE_PER_DROP = 4;
/** Sharing resumes at the latest after this many values without a drop. */
const SEPARATE_MAX = 4096;
