/**
 * A 64-bit digest for comparing what replicas did. It is cheap to update and identical on every platform,
 * because it uses only 32-bit integer arithmetic. It does not resist deliberate collisions.
 */
export interface Digest {
  high: number;
  low: number;
}

export function startDigest(): Digest {
  return { high: 0x2545f491, low: 0x6c078965 };
}

/**
 * Updates the 64-bit digest with one 32-bit word. Each 32-bit half of the digest goes through a
 * multiply-rotate round with its own constants, and feeds the other half.
 */
export function mixWord(digest: Digest, word: number): void {
  const low = Math.imul(digest.low ^ word, 0x9e3779b1);
  const high = Math.imul(digest.high ^ rotate(word, 16), 0x85ebca77);
  digest.low = (rotate(low, 13) + high) >>> 0;
  digest.high = (rotate(high, 17) ^ low) >>> 0;
}

/** Updates the digest with `value`, which must be a safe integer. */
export function mixNumber(digest: Digest, value: number): void {
  mixWord(digest, value | 0);
  mixWord(digest, Math.floor(value / 0x100000000) | 0);
}

export function mixString(digest: Digest, text: string): void {
  mixWord(digest, text.length);
  for (let at = 0; at < text.length; at += 1) mixWord(digest, text.charCodeAt(at));
}

export function mixBytes(digest: Digest, bytes: Uint8Array): void {
  mixWord(digest, bytes.length);
  for (let at = 0; at < bytes.length; at += 4) {
    const word =
      (bytes[at] ?? 0) |
      ((bytes[at + 1] ?? 0) << 8) |
      ((bytes[at + 2] ?? 0) << 16) |
      ((bytes[at + 3] ?? 0) << 24);
    mixWord(digest, word);
  }
}

/** Returns 53 bits of the digest as a safe integer. */
export function digestValue(digest: Digest): number {
  return digest.high * 0x200000 + (digest.low >>> 11);
}

/** Chooses a share of all texts, in the same way on every replica. */
export function isChosen(text: string, perMille: number): boolean {
  const digest = startDigest();
  mixString(digest, text);
  return digestValue(digest) % 1000 < perMille;
}

function rotate(word: number, by: number): number {
  return (word << by) | (word >>> (32 - by));
}

/**
 * An order-independent digest of a map's contents: the sum of the digests of its key-value pairs, modulo
 * 2^53. It is updated incrementally and, unlike a chained digest of commands, can be recomputed from the
 * pairs alone.
 */
export class ContentDigest {
  #sum = 0;

  /** The current hash of the map's key-value pairs, as a safe integer. */
  get value(): number {
    return this.#sum;
  }

  add(key: string, value: number): void {
    const pair = digestOfPair(key, value);
    // Keep intermediate values below 2^53, because larger numbers are not exact.
    this.#sum = this.#sum >= MODULUS - pair ? this.#sum - (MODULUS - pair) : this.#sum + pair;
  }

  /** Removes a key-value pair from the digest, reversing an earlier `add` of the same key and value. */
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
