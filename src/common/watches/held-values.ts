import type { Heap } from '../../platform/heap.ts';
import { Overloaded } from '../errors.ts';
import { BASE_BYTES, RESERVE_SHARE_MIN, STATES_SHARE } from '../memory-factors.ts';

/** The weight (`AnswerScale`) of one decoded result. It refers to no value, so counting it keeps none alive. */
export class ValueWeight {
  /** The weight of the value that equal watches share, and of the copies that each of them gets beside it. */
  readonly shared: number;
  readonly copied: number;
  holders = 0;

  constructor(shared: number, copied: number) {
    this.shared = shared;
    this.copied = copied;
  }
}

/** A value up to this weight takes less than its watch does anyway, and is never refused. */
const SMALL_WEIGHT = 2048;

/**
 * Adds up the latest values of the watches of one thread, on all of its nodes and clients. A loop holds its value until the next
 * arrives, and that value can take a hundred times the bytes that a replica counts for it.
 */
export class HeldValues {
  /** Returns the memory of the states that share the heap. */
  statesBytes = (): number => 0;
  readonly #heap: Heap;
  #weight = 0;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  /**
   * Counts a watch's next value in the place of its earlier one.
   *
   * @throws Overloaded if there is no room for the difference. Nothing has changed then.
   */
  replace(earlier: ValueWeight | null, next: ValueWeight): void {
    const added = next.copied + (next.holders === 0 ? next.shared : 0);
    // Equal watches take a new value one after another, so the earlier one is about to be free even if it has other holders.
    const weight = this.#weight + added - (earlier === null ? 0 : earlier.shared + earlier.copied);
    const grows = added > (earlier === null ? 0 : this.#freedBy(earlier));
    // Like every limit, this one admits one item of any size.
    if (grows && added > SMALL_WEIGHT && weight > added && weight > this.#weightMax)
      throw new Overloaded(
        'subscriptions',
        `the values of this thread's watches would weigh ${weight} bytes in memory, and its heap has room for ${this.#weightMax}; ` +
          'end some, let their queries return less, or give this process a larger heap',
      );
    this.#weight += added;
    next.holders += 1;
    if (earlier !== null) this.release(earlier);
  }

  release(held: ValueWeight): void {
    this.#weight -= this.#freedBy(held);
    held.holders -= 1;
  }

  #freedBy({ shared, copied, holders }: ValueWeight): number {
    return copied + (holders === 1 ? shared : 0);
  }

  /** The values borrow the reserve for a second copy of a state. A weight has a margin, which leaves room to decode the next. */
  get #weightMax(): number {
    const room = Math.max(0, this.#heap.limit() - BASE_BYTES);
    return Math.floor(Math.max(STATES_SHARE * room - this.statesBytes(), RESERVE_SHARE_MIN * room));
  }
}

const threads = new WeakMap<Heap, HeldValues>();

export function heldValuesOf(heap: Heap): HeldValues {
  return threads.getOrInsertComputed(heap, () => new HeldValues(heap));
}
