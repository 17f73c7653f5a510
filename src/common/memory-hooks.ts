// The part of a `NodePlugin` for a state machine that keeps its state in memory.
import type { HeapUsage } from '../platform/heap.ts';
import { BASE_BYTES, FULL_SHARE, RESERVED_SHARE_MAX, STATE_SHARE } from './memory-factors.ts';

export interface MemoryHooks {
  /** Estimates the memory that the state takes, in bytes. It is about the same on all members. */
  size(): number;
  /** The part of `size` that a leader holds twice at all times. Default: none. */
  doubledSize?(): number;
  /** The memory that a stalled migration holds beside the state. Default: none. */
  stalledSize?(): number;
  /**
   * The largest `size` that this member can hold at present, if its thread has no other group.
   *
   * @param heap - Takes the place of a new reading of the heap, which is slow.
   */
  capacity(heap?: HeapUsage): number;
  /** Whether a command, which may be malformed, must be refused while a member is short of memory. */
  grows?(command: unknown): boolean;
  /** Returns the encoded values in a command that only their readers decode. Each must be within the weight limit. */
  valuesIn?(command: unknown): Uint8Array[];
  /** What messages call the state. Default: the store. */
  readonly noun?: string;
  /** Says what takes the most, what happens during a shortage, and what to delete. The default is the text for a store of keys. */
  remedy?(): string;
  /** Called when the node stops. */
  release?(): void;
}

/** Returns the `capacity` of a state that takes `size` bytes now, and needs `reservedBytes` beside it. */
export function capacityOf({ limit, used }: HeapUsage, size: number, reservedBytes: number): number {
  const share = Math.max(
    0,
    STATE_SHARE * (limit - BASE_BYTES - Math.min(reservedBytes, RESERVED_SHARE_MAX * limit)),
  );
  // Something else on this thread may have filled the heap.
  return used > FULL_SHARE * limit ? Math.min(share, size) : share;
}
