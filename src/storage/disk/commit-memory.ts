/**
 * Memory for the blocks of one commit, which serves again for the next. V8 counts each new buffer towards its thorough garbage
 * collection, however soon it is let go: with one for each commit a busy replica has several of those a second.
 */
export class CommitMemory {
  #room = new ArrayBuffer(0);
  #used = 0;

  /** So many bytes, with whatever was there. */
  readonly take = (length: number): Buffer => {
    const from = this.#used;
    this.#used += length;
    return this.#used <= this.#room.byteLength
      ? Buffer.from(this.#room, from, length)
      : Buffer.allocUnsafe(length);
  };

  /** Nobody looks any more at what was taken so far. */
  release(): void {
    if (this.#used > this.#room.byteLength && this.#used <= USED_BYTES_MAX)
      this.#room = new ArrayBuffer(2 * this.#used);
    this.#used = 0;
  }
}

/** Larger commits are rare, and nothing is held for them. */
const USED_BYTES_MAX = 256 * 1024;
