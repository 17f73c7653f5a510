import { type DecodedSize, decodedSize, EXPANSION_MAX } from '../../../common/codec/decoded-size.ts';
import { Overloaded, ProposalDropped, ReadFailed } from '../../../common/errors.ts';
import {
  EMPTY_MEMBER_BYTES,
  KEPT_REQUESTS_SHARE,
  MINOR_REQUEST_SHARE,
  REQUEST_PEAK_SHARE,
  SMALL_REQUEST_BYTES,
} from '../../../common/memory-factors.ts';
import type { Heap } from '../../../platform/heap.ts';

export type RequestKind = 'command' | 'query';

const MIB = 2 ** 20;
const THIS_MEMBER: string = 'this member';

/**
 * Refuses a request before its decoded form fills the heap of this thread. V8 ends the whole process when a heap is full, and a
 * client would then repeat its call on the next member.
 *
 * The limits on a request count encoded bytes, of which each can decode to thousands. So the check has three steps, and each runs
 * only if the one before leaves a doubt:
 *
 * 1. The request fits beside everything in the heap, even if each byte takes `EXPANSION_MAX`.
 * 2. Its estimated size fits beside everything in the heap.
 * 3. That size fits once the garbage is collected. V8 would need the same collection to decode the request.
 *
 * Heaps differ between replicas, so this may decide what is proposed, but never what is applied.
 */
export class RequestHeap {
  readonly #heap: Heap;
  /** The decoded size of the queries that wait or run. Only those that step 1 has not cleared are counted. */
  #heldBytes = 0;
  /** The encoded size of the queries since step 1 last cleared one. */
  #unseenBytes = 0;
  /** The live memory that the latest collection found, without `#heldBytes`. */
  #liveBytes = 0;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  get limit(): number {
    return this.#heap.recentLimit();
  }

  /** A request that decodes to no more than this is never refused for its own size, so deletions pass even in a full heap. */
  get minorBytes(): number {
    return Math.max(MIB, MINOR_REQUEST_SHARE * this.limit);
  }

  /** Makes step 1 for a request of this encoded length. */
  surelyFits(length: number): boolean {
    return (
      length <= SMALL_REQUEST_BYTES ||
      this.#heap.allocated() + EXPANSION_MAX * length <= this.#lastingBytesMax
    );
  }

  /** @throws RangeError if the bytes are malformed. */
  measure(bytes: Uint8Array): DecodedSize {
    return decodedSize(bytes, this.limit);
  }

  /**
   * Checks a request that is decoded and dropped in one go.
   *
   * @throws The error of `refusalOf`, or RangeError if the bytes are malformed.
   */
  check(kind: RequestKind, bytes: Uint8Array): void {
    if (this.surelyFits(bytes.length)) return;
    const refusal = this.refusalOf(kind, this.measure(bytes).bytes);
    if (refusal !== null) throw refusal;
  }

  /**
   * Returns the decoded size of a query that will be kept, or null if that does not matter. Thousands of small queries can wait at
   * once, so they share step 1.
   *
   * @throws RangeError if the bytes are malformed.
   */
  measureKept(query: Uint8Array): DecodedSize | null {
    this.#unseenBytes += query.length;
    if (this.#unseenBytes <= SMALL_REQUEST_BYTES) return null;
    if (!this.surelyFits(query.length + SMALL_REQUEST_BYTES)) return this.measure(query);
    this.#unseenBytes = 0;
    return null;
  }

  /**
   * Counts a query of this decoded size, until `release`.
   *
   * @throws The error of `refusalOf`.
   */
  hold(bytes: number): void {
    const refusal = this.#heldBytes + bytes <= this.minorBytes ? null : this.#refusalOf('query', bytes);
    if (refusal !== null) throw refusal;
    this.#heldBytes += bytes;
  }

  release(bytes: number): void {
    this.#heldBytes -= bytes;
  }

  /** Returns why this thread must not decode a request of this size now, or null if it may. */
  refusalOf(kind: RequestKind, bytes: number, member = THIS_MEMBER): Error | null {
    return bytes <= this.minorBytes ? null : this.#refusalOf(kind, bytes, member);
  }

  #refusalOf(kind: RequestKind, bytes: number, member = THIS_MEMBER): Error | null {
    const { limit } = this;
    if (bytes > Math.max(this.minorBytes, roomIn(limit))) return tooLarge(kind, member, limit);
    if (this.#fitsBeside(this.#heap.allocated(), bytes)) return null;
    const usedBytes = this.#liveBytesBeside(bytes);
    return this.#fitsBeside(usedBytes, bytes) ? null : noRoom(kind, bytes, member, limit - usedBytes);
  }

  /**
   * V8 gives up on a nearly full heap that it collects too often. So a recent result is used again, unless it would admit a major
   * request. It could lack another one that is still being worked on.
   */
  #liveBytesBeside(bytes: number): number {
    const recent = this.#liveBytes + this.#heldBytes;
    const mayReuse = bytes <= this.minorBytes || !this.#fitsBeside(recent, bytes);
    if (mayReuse && this.#heap.wasJustCollected()) return recent;
    // Without a collection, nothing shows that the request does not fit.
    this.#liveBytes = (this.#heap.collect() ?? 0) - this.#heldBytes;
    return this.#liveBytes + this.#heldBytes;
  }

  #fitsBeside(usedBytes: number, bytes: number): boolean {
    return (
      usedBytes + bytes <= (bytes > this.minorBytes ? REQUEST_PEAK_SHARE * this.limit : this.#lastingBytesMax)
    );
  }

  /** Minor requests fill a heap only in their thousands, and then keep it full for a while. */
  get #lastingBytesMax(): number {
    return KEPT_REQUESTS_SHARE * this.limit;
  }
}

/** Returns the largest decoded request that a member with this heap can take, even with an empty state. */
export function roomIn(limit: number): number {
  return REQUEST_PEAK_SHARE * limit - EMPTY_MEMBER_BYTES;
}

/** Returns the refusal of a request that can never fit. A client does not try it on another member. */
export function tooLarge(kind: RequestKind, member: string, limit: number): Error {
  const why =
    `the decoded ${kind} would not fit into the heap of ${member}, which has ${Math.round(limit / MIB)} MiB. ` +
    'Split it up, or send its many small values as one text or typed array';
  const options = { reason: 'too-large' } as const;
  const error = kind === 'command' ? new ProposalDropped(why, options) : new ReadFailed(why, options);
  refusalsOfSize.add(error);
  return error;
}

/** Returns the refusal of a request that would fit if the heap held less. */
export function noRoom(kind: RequestKind, bytes: number, member: string, freeBytes: number): Overloaded {
  return new Overloaded(
    'short-of-memory',
    `the decoded ${kind} would take about ${Math.ceil(bytes / MIB)} MiB, which is too much for the ` +
      `${Math.max(0, Math.floor(freeBytes / MIB))} MiB that are free in the heap of ${member}. Retry later, send less at once, ` +
      'or restart the members with larger heaps (--max-old-space-size)',
  );
}

const refusalsOfSize = new WeakSet<object>();

/** Distinguishes a result of `tooLarge` from an error of another node that a query has thrown. */
export function isRefusalOfSize(error: unknown): boolean {
  return refusalsOfSize.has(Object(error));
}

const threads = new WeakMap<Heap, RequestHeap>();

/** Returns the one `RequestHeap` that the groups of a thread share, or null in a simulation that has no heap. */
export function requestHeapOf(heap: Heap | null): RequestHeap | null {
  if (heap === null) return null;
  const thread = threads.get(heap) ?? new RequestHeap(heap);
  threads.set(heap, thread);
  return thread;
}
