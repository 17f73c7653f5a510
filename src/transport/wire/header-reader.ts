import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { RequestId } from '../../raft/identity.ts';
import { MalformedFrame } from '../errors.ts';
import { checkDigest, checkDuration, checkInteger } from './header-writer.ts';
import { type CachedString, stringAt } from './string-cache.ts';

/**
 * Reads the MessagePack header at the start of `bytes`, one value at a time. Bytes from a peer are untrusted,
 * and a general decoder would build whatever they ask for (arrays of a claimed length, extension types,
 * unbounded nesting). This reader supports only the types that a header can contain and accepts only the
 * encoding that `HeaderWriter` produces, so equal headers have equal bytes.
 *
 * Methods throw MalformedFrame on invalid input, and use `label` to name the value in the message.
 */
export class HeaderReader {
  /** The offset of the next value. After the last value, this is the end of the header. */
  position = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /**
   * Reads an array header and returns the length that it claims. The length is untrusted, so callers must not
   * allocate based on it.
   */
  arrayLength(label: string): number {
    const first = this.#byte(label);
    if ((first & 0xf0) === 0x90) return first & 0x0f;
    if (first === 0xdc) return this.#uint(2, 0x10, label);
    if (first === 0xdd) return this.#uint(4, 0x1_0000, label);
    return this.#unexpected(label, 'an array', first);
  }

  /** Reads a safe integer that is at least `min`. */
  integer(label: string, min = 0): number {
    // Most integers of a header are small enough to be their own first byte.
    const first = this.#bytes[this.position] ?? 0xff;
    if (first < 0x80 && first >= min) {
      this.position += 1;
      return first;
    }
    return checkInteger(label, this.#number(label, 'an integer'), min);
  }

  /** Reads a finite, non-negative number. */
  duration(label: string): number {
    return checkDuration(label, this.#number(label, 'a number'));
  }

  flag(label: string): boolean {
    const first = this.#byte(label);
    if (first === 0xc2) return false;
    if (first === 0xc3) return true;
    return this.#unexpected(label, 'true or false', first);
  }

  /** Reads a string of printable ASCII. */
  text(label: string): string {
    return this.#text(label).text;
  }

  /** Reads a NodeId or a GroupId. */
  name(label: string): string {
    const { text: value, isName } = this.#text(label);
    if (!isName) throw new MalformedFrame(`${label} ${JSON.stringify(value)} is not a valid name`);
    return value;
  }

  /** Reads an id of 16 lower-case hex digits: an Incarnation or a ClusterId. */
  hexId(label: string): string {
    const { text: value, isHexId } = this.#text(label);
    if (!isHexId) {
      throw new MalformedFrame(`${label} ${JSON.stringify(value)} is not 16 lower-case hex digits`);
    }
    return value;
  }

  hexIdOrNull(label: string): string | null {
    return this.skipNull() ? null : this.hexId(label);
  }

  requestId(): RequestId {
    return { boot: this.integer('boot'), sequence: this.integer('sequence') };
  }

  /** Reads a SHA-256 digest in hex. */
  digest(label: string): string {
    return checkDigest(label, this.text(label));
  }

  /** Reads a UTF-8 string. */
  unicode(label: string): string {
    const first = this.#byte(label);
    let length = first & 0x1f;
    if (first === 0xd9) length = this.#uint(1, 0x20, label);
    else if (first === 0xda) length = this.#uint(2, 0x100, label);
    else if ((first & 0xe0) !== 0xa0) return this.#unexpected(label, 'a string', first);
    const start = this.#advance(length, label);
    try {
      return utf8.decode(this.#bytes.subarray(start, this.position));
    } catch (cause) {
      throw new MalformedFrame(`${label} is not UTF-8`, { cause });
    }
  }

  /** If the next value is null, skips it and returns true. */
  skipNull(): boolean {
    if (this.#bytes[this.position] !== 0xc0) return false;
    this.position += 1;
    return true;
  }

  #text(label: string): CachedString {
    const first = this.#bytes[this.position++];
    if (first === undefined) throw endsInside(label);
    let length = first & 0x1f;
    if (first === 0xd9) length = this.#uint(1, 0x20, label);
    else if ((first & 0xe0) !== 0xa0) return this.#unexpected(label, 'a string', first);
    const start = this.position;
    this.position += length;
    if (this.position > this.#bytes.length) throw endsInside(label);
    const known = stringAt(this.#bytes, start, this.position);
    if (known === null) throw new MalformedFrame(`${label} has characters other than printable ASCII`);
    return known;
  }

  #number(label: string, expected: string): number {
    const first = this.#byte(label);
    if (first < 0x80) return first;
    if (first === 0xcc) return this.#uint(1, 0x80, label);
    if (first === 0xcd) return this.#uint(2, 0x100, label);
    if (first === 0xce) return this.#uint(4, 0x1_0000, label);
    if (first !== 0xcb) return this.#unexpected(label, expected, first);
    const value = bufferOf(this.#bytes).readDoubleBE(this.#advance(8, label));
    // Reject a float64 that holds a 32-bit integer. The encoder writes such a number in a shorter integer
    // form, and each value must have exactly one encoding.
    if (Number.isInteger(value) && value < 2 ** 32 && value >= -(2 ** 31)) {
      throw new MalformedFrame(`${label} is not in its shortest form`);
    }
    return value;
  }

  #byte(label: string): number {
    const value = this.#bytes[this.position++];
    if (value === undefined) throw endsInside(label);
    return value;
  }

  /** Reads an unsigned integer of `length` bytes. A value below `min` has a shorter form, and is refused. */
  #uint(length: number, min: number, label: string): number {
    let value = 0;
    const end = this.position + length;
    if (end > this.#bytes.length) throw endsInside(label);
    while (this.position < end) value = value * 256 + (this.#bytes[this.position++] ?? 0);
    if (value < min) throw new MalformedFrame(`${label} is not in its shortest form`);
    return value;
  }

  #advance(length: number, label: string): number {
    const start = this.position;
    if (start + length > this.#bytes.length) throw endsInside(label);
    this.position = start + length;
    return start;
  }

  #unexpected(label: string, expected: string, first: number): never {
    throw new MalformedFrame(
      `${label}: expected ${expected}, found byte 0x${first.toString(16).padStart(2, '0')}`,
    );
  }
}

function endsInside(label: string): MalformedFrame {
  return new MalformedFrame(`the frame ends in the middle of ${label}`);
}

/**
 * A strict UTF-8 decoder that keeps a leading byte order mark as an ordinary character. Stripping the mark
 * would let two different byte sequences decode to the same string.
 */
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
