import { PEAK_SHARE, SMALL_CLAIMS_SHARE } from '../../../../common/memory-factors.ts';
import { sharedByCopies } from '../../../../platform/copies.ts';

/** One group's request for the memory of a migration. */
export interface Claim {
  /** The size of the second copy. */
  readonly bytes: number;
  /** Whether the group leads, or is itself stalled. */
  isUrgent(): boolean;
  /** Called if a claim that had to wait is granted. It must not request or release one. */
  onGranted(): void;
}

export interface SlotHeap {
  /** The heap beyond `BASE_BYTES`. */
  readonly roomBytes: number;
  /** The memory of all states, with what their stalled migrations hold. */
  readonly usedBytes: number;
}

/**
 * Decides which groups of a thread may migrate at the same time. It makes the assumption of `ThreadMemory` true, which reserves
 * a second copy only for the largest group.
 *
 * No claim starves. Once the largest has ended, the others are within their share, so the first that waits is granted.
 *
 * A stalled migration has given up its claim, but not its memory (`MigrationSlot`). A large claim then also waits until the
 * heap can hold both, because it would otherwise take all groups down. That wait cannot form a cycle, because the replicas that end
 * a stall are exempt: the stalled one itself, and a leader, which must apply its predecessor's parts before it can delete them.
 */
export class SlotQueue {
  readonly #heap: SlotHeap;
  readonly #granted = new Set<Claim>();
  readonly #waiting = new Set<Claim>();
  readonly #stalled = new Set<object>();
  #grantedBytes = 0;
  #largestBytes = 0;

  constructor(heap: SlotHeap) {
    this.#heap = heap;
  }

  /** Returns whether the claim is granted at once. Otherwise it waits, and keeps its place if it is requested again. */
  request(claim: Claim): boolean {
    const isGranted = this.#grant(claim, this.#heap.roomBytes);
    if (!isGranted) this.#waiting.add(claim);
    return isGranted;
  }

  /** Ends a claim, whether it was granted or not. */
  release(claim: Claim): void {
    this.#waiting.delete(claim);
    if (!this.#granted.delete(claim)) return;
    this.#grantedBytes = 0;
    this.#largestBytes = 0;
    for (const granted of this.#granted) this.#count(granted);
    const { roomBytes } = this.#heap;
    for (const waiting of this.#waiting) if (this.#grant(waiting, roomBytes)) waiting.onGranted();
  }

  /** @param group - Any object that stands for the group. */
  setStalled(group: object, isStalled: boolean): void {
    if (isStalled) this.#stalled.add(group);
    else this.#stalled.delete(group);
  }

  #grant(claim: Claim, roomBytes: number): boolean {
    if (!this.#fits(claim, roomBytes)) return false;
    this.#waiting.delete(claim);
    this.#granted.add(claim);
    this.#count(claim);
    return true;
  }

  #fits(claim: Claim, roomBytes: number): boolean {
    const allBytes = this.#grantedBytes + claim.bytes;
    const smallBytesMax = SMALL_CLAIMS_SHARE * roomBytes;
    if (allBytes - Math.max(this.#largestBytes, claim.bytes) > smallBytesMax) return false;
    if (this.#stalled.size === 0 || claim.bytes <= smallBytesMax || claim.isUrgent()) return true;
    return this.#heap.usedBytes + allBytes <= PEAK_SHARE * roomBytes;
  }

  #count({ bytes }: Claim): void {
    this.#grantedBytes += bytes;
    this.#largestBytes = Math.max(this.#largestBytes, bytes);
  }
}

const queues = sharedByCopies('slotQueues', new WeakMap<SlotHeap, SlotQueue>());

export function slotQueueOf(thread: SlotHeap): SlotQueue {
  return queues.getOrInsertComputed(thread, () => new SlotQueue(thread));
}
