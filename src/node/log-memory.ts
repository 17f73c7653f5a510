import { Buffer } from 'node:buffer';
import type { TakeMemory } from '../transport/byte-writer.ts';

/**
 * Memory for the commands of a log. They are let go in the order in which they came, so small ones may share a buffer: one of its own
 * costs a command more than its bytes do, when it is made and each time that garbage is collected.
 */
export function logMemory(): TakeMemory {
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

/** Also what a log of few commands may hold on to for the last one of them. */
const SHARED_BYTES = 16 * 1024;
const SMALL_BYTES_MAX = 1024;
