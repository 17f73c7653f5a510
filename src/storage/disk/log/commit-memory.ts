import { sizes } from '../../../platform/sizes.ts';

/**
 * A memory arena for the blocks of one disk commit (a write and its sync), reused by a later commit. V8
 * counts every new buffer towards a major GC, however briefly it lives, so allocating one per commit would
 * cost a busy replica several major GCs a second.
 */
export class CommitMemory {
  #buffer = new ArrayBuffer(0);
  #used = 0;

  /**
   * Allocates `length` uninitialized bytes: from the buffer that is reused for every disk write if they fit
   * there, and otherwise as a new buffer.
   */
  readonly allocate = (length: number): Buffer => {
    const from = this.#used;
    this.#used += length;
    return this.#used <= this.#buffer.byteLength
      ? Buffer.from(this.#buffer, from, length)
      : Buffer.allocUnsafe(length);
  };

  /**
   * Makes the reusable buffer available for the next disk write. The caller must no longer use any bytes that
   * `allocate` returned so far.
   */
  release(): void {
    if (this.#used > this.#buffer.byteLength && this.#used <= sizes.commitArenaBytesMax)
      this.#buffer = new ArrayBuffer(Math.min(2 * this.#used, sizes.commitArenaBytesMax));
    this.#used = 0;
  }
}
