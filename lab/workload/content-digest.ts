import { digestValue, mixNumber, mixString, startDigest } from './digest.ts';

/**
 * An order-independent digest of a map's contents: the sum of the digests of its key-value pairs, modulo
 * 2^53. It is updated incrementally and, unlike a chained digest of commands, can be recomputed from the
 * pairs alone.
 */
export class ContentDigest {
  #sum = 0;

  /** The digest, as a safe integer. */
  get value(): number {
    return this.#sum;
  }

  add(key: string, value: number): void {
    const pair = digestOfPair(key, value);
    // Keep intermediate values below 2^53, because larger numbers are not exact.
    this.#sum = this.#sum >= MODULUS - pair ? this.#sum - (MODULUS - pair) : this.#sum + pair;
  }

  /** Reverses an `add` of the same key and value. */
  remove(key: string, value: number): void {
    const pair = digestOfPair(key, value);
    this.#sum = this.#sum >= pair ? this.#sum - pair : this.#sum + (MODULUS - pair);
  }
}

const MODULUS = 2 ** 53;

function digestOfPair(key: string, value: number): number {
  const digest = startDigest();
  mixString(digest, key);
  mixNumber(digest, value);
  return digestValue(digest);
}
