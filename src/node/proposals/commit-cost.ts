/**
 * The largest factor by which a batch may exceed the two before it. It limits the harm of a wrong estimate.
 */
const GROWTH_MAX = 4;
/**
 * The least share by which the sizes of two batches must differ. The line through closer ones would only show
 * their noise.
 */
const STEP_MIN = 0.1;

/**
 * Estimates the part of a persistent state machine's commit that costs the same for any number of entries.
 *
 * Such a cost misleads a member that holds commands back: each smaller batch makes an entry seem slower,
 * which leads to a smaller one still. Two batches of different sizes give a line,
 * `ms = fixed + entries * each`, and it pays to let a batch grow until its entries cost as much as the fixed
 * part. An error in either direction changes the size of the next batch, which then corrects the estimate.
 */
export class CommitCost {
  #entries = 1;
  #ms = 0;
  #earlierEntries = 1;
  /** The share of the latest batch's time that was fixed. */
  #fixedShare = 0;

  /** The size of the next batch below which the fixed part would be most of its cost. */
  get entriesMin(): number {
    const balanced = (this.#entries * this.#fixedShare) / (1 - this.#fixedShare);
    return Math.max(2, Math.min(balanced, GROWTH_MAX * Math.max(this.#entries, this.#earlierEntries)));
  }

  onBatch(entries: number, ms: number): void {
    const step = Math.abs(entries - this.#entries);
    if (entries <= 0 || (step > 0 && step < STEP_MIN * entries)) return;
    if (step > 0 && ms > 0) {
      const eachMs = (ms - this.#ms) / (entries - this.#entries);
      this.#fixedShare = Math.max(0, Math.min(1, 1 - (entries * eachMs) / ms));
    } else if (entries <= 2) {
      // The smallest batches cannot shrink, so only a larger one can tell more.
      this.#fixedShare = 0.6;
    }
    this.#earlierEntries = this.#entries;
    this.#entries = entries;
    this.#ms = ms;
  }
}
