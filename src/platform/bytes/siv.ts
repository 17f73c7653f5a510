import { createCipheriv, createHmac, timingSafeEqual } from 'node:crypto';
import { shake256 } from './digest.ts';

const TAG_BYTES = 16;
const KEY_BYTES = 32;

/**
 * Deterministic authenticated encryption by the SIV construction of Rogaway and Shrimpton. A message's HMAC-SHA-256 is both
 * its tag and the initial counter of AES-256. A ciphertext shows only its length, and whether it equals another.
 *
 * The `context` of a message is authenticated, but not stored. It must not contain a zero character.
 */
export class Siv {
  readonly #macKey: Buffer;
  readonly #cipherKey: Buffer;

  constructor(secret: string) {
    const keys = shake256(secret, 2 * KEY_BYTES);
    this.#macKey = keys.subarray(0, KEY_BYTES);
    this.#cipherKey = keys.subarray(KEY_BYTES);
  }

  /** Returns the tag, followed by the ciphertext. */
  encrypt(context: string, message: Buffer): Buffer {
    const tag = this.#tagOf(context, message);
    return Buffer.concat([tag, this.#xor(tag, message)]);
  }

  /** Returns null unless `encrypt` has made these bytes, with the same secret and context. */
  decrypt(context: string, bytes: Buffer): Buffer | null {
    if (bytes.length < TAG_BYTES) return null;
    const tag = bytes.subarray(0, TAG_BYTES);
    const message = this.#xor(tag, bytes.subarray(TAG_BYTES));
    return timingSafeEqual(tag, this.#tagOf(context, message)) ? message : null;
  }

  #tagOf(context: string, message: Buffer): Buffer {
    return createHmac('sha256', this.#macKey)
      .update(`${context}\0`)
      .update(message)
      .digest()
      .subarray(0, TAG_BYTES);
  }

  #xor(counter: Buffer, bytes: Buffer): Buffer {
    return createCipheriv('aes-256-ctr', this.#cipherKey, counter).update(bytes);
  }
}
