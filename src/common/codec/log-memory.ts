import { Buffer } from 'node:buffer';
import type { Allocate } from '../../transport/wire/byte-writer.ts';

/**
 * Returns an allocator for the commands of a log. Commands are released in the order in which they were
 * allocated, so small ones can share a buffer. A separate buffer per command would cost more than the bytes
 * themselves, both at allocation and in every garbage collection.
 */
export function logMemory(): Allocate {
  let shared = new ArrayBuffer(0);
  let used = 0;
  return (length) => {
    if (length > SMALL_BYTES_MAX) return Buffer.allocUnsafeSlow(length);
    if (used + length > shared.byteLength) {
      shared = new ArrayBuffer(SHARED_BYTES);
      used = 0;
    }
    used += length;
    return Buffer.from(shared, used - length, length);
  };
}

/** The size of a shared buffer. This is also the most memory that a single small command can keep alive. */
const SHARED_BYTES = 16 * 1024;
const SMALL_BYTES_MAX = 1024;
