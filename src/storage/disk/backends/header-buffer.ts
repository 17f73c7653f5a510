import { type BlockHeader, headerLength } from '../format/block-header.ts';

const INITIAL_BYTES = 4096;

/**
 * A growable buffer of encoded block headers. The headers are copied, because a view would keep its whole
 * block in memory.
 */
export class HeaderBuffer {
  #buffer = Buffer.allocUnsafe(INITIAL_BYTES);
  #length = 0;

  /** @param block - The encoded block, starting with its header. */
  add({ group, runs }: BlockHeader, block: Buffer): void {
    const header = block.subarray(0, headerLength(group, runs.length));
    const end = this.#length + header.length;
    if (end > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(end, 2 * this.#buffer.length));
      grown.set(this.bytes);
      this.#buffer = grown;
    }
    this.#buffer.set(header, this.#length);
    this.#length = end;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }
}
