import type { Histogram } from '../../metrics/histogram.ts';
import type { Index, Term } from '../../raft/log/entry.ts';

interface Slot {
  readonly from: Index;
  readonly to: Index;
  readonly term: Term;
  /** The number of samples that this batch of entries adds to the latency histogram. */
  readonly count: number;
  /**
   * The time in milliseconds at which this batch of entries started waiting to become durable, committed or
   * applied.
   */
  readonly since: number;
}

const SLOTS = 256;

/**
 * Measures how long entries wait for a step that happens in log order: becoming durable, committed or
 * applied. A batch is measured as a unit, when its last entry completes the step.
 *
 * Memory is bounded however long entries wait. When all slots are taken, neighbouring batches are merged into
 * one slot with their mean start time. The histogram's count and sum stay exact, and only the bucket
 * distribution gets coarser.
 */
export class EntryTimes {
  /** The last index of the oldest batch that is being timed. `reach` has nothing to do below it. */
  nextIndex = Number.POSITIVE_INFINITY;
  readonly #histogram: Histogram;
  /**
   * The batches of entries being timed, in a ring buffer. It grows only on demand, because a process may host
   * thousands of idle Raft groups.
   */
  #slots: Slot[] = [];
  #head = 0;
  #size = 0;

  constructor(histogram: Histogram) {
    this.#histogram = histogram;
  }

  get waiting(): number {
    return this.#size;
  }

  /**
   * Starts timing a batch of entries. Batches still being timed that end at or after its first index were
   * overwritten in the log, and are dropped.
   */
  begin(batch: Slot): void {
    while (this.#size > 0 && this.#at(this.#size - 1).to >= batch.from) this.#size -= 1;
    if (this.#size === SLOTS) this.#mergeSlots();
    if (this.#size === 0) this.#head = 0;
    this.#slots[(this.#head + this.#size) % SLOTS] = batch;
    this.#size += 1;
    this.nextIndex = this.#slots[this.#head]?.to ?? batch.to;
  }

  /**
   * Records the waiting time of every batch that ends at or before `index`. A batch that was overwritten by
   * entries of another term is dropped. A batch has a single term, so by Log Matching it is enough to check
   * its last entry.
   *
   * @param termAt - Looks up a term in the log. Pass null if waiting entries can no longer be overwritten.
   */
  reach(index: Index, now: number, termAt: ((index: Index) => Term | null) | null): void {
    while (this.nextIndex <= index) {
      const { to, term, count, since } = this.#at(0);
      if (termAt === null || termAt(to) === term) this.#histogram.observe(now - since, count);
      this.#head = (this.#head + 1) % SLOTS;
      this.#size -= 1;
      this.nextIndex = this.#size === 0 ? Number.POSITIVE_INFINITY : this.#at(0).to;
    }
  }

  /**
   * Frees space in the full ring buffer by merging neighbouring batches of the same term in twos. If none can
   * be merged, the oldest is dropped.
   */
  #mergeSlots(): void {
    const merged: Slot[] = [];
    let lastIsMerged = true;
    for (let position = 0; position < this.#size; position += 1) {
      const slot = this.#at(position);
      const last = merged.at(-1);
      if (!lastIsMerged && last?.term === slot.term) {
        const count = last.count + slot.count;
        const since = (last.since * last.count + slot.since * slot.count) / count;
        merged[merged.length - 1] = { from: last.from, to: slot.to, term: slot.term, count, since };
        lastIsMerged = true;
      } else {
        merged.push(slot);
        lastIsMerged = false;
      }
    }
    if (merged.length === SLOTS) merged.shift();
    this.#head = 0;
    this.#size = merged.length;
    this.#slots = merged;
  }

  #at(position: number): Slot {
    const slot = this.#slots[(this.#head + position) % SLOTS];
    if (slot === undefined) throw new Error(`there is no slot ${position}`);
    return slot;
  }
}
