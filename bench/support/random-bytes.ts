/**
 * A source of incompressible pseudo-random bytes (32-bit xorshift), identical in every run. The sequence only
 * repeats after 17 GB, so neither a codec nor the disk can save space by deduplicating it.
 */
export class RandomBytes {
  #word = 0x2545f491;

  take(length: number): Uint8Array {
    const words = new Uint32Array(Math.ceil(length / 4));
    let word = this.#word;
    for (let at = 0; at < words.length; at += 1) {
      word ^= word << 13;
      word ^= word >>> 17;
      word ^= word << 5;
      words[at] = word;
    }
    this.#word = word;
    return new Uint8Array(words.buffer, 0, length);
  }
}
