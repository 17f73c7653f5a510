import { bufferOf } from '../doors/buffer-of.ts';
import type { RequestId } from '../raft/identity.ts';
import { MalformedFrame } from './errors.ts';
import { digestPattern } from './header-writer.ts';
import { type KnownText, textAt } from './known-texts.ts';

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
  arrayLength(what: string): number {
    const first = this.#byte(what);
    if ((first & 0xf0) === 0x90) return first & 0x0f;
    if (first === 0xdc) return this.#shortest(this.#uint(2, what), 0x10, what);
    if (first === 0xdd) return this.#shortest(this.#uint(4, what), 0x1_0000, what);
    return this.#unexpected(what, 'an array', first);
  }

  /** Reads a safe integer that is at least `min`. */
  integer(what: string, min = 0): number {
    const value = this.#number(what, 'an integer');
    if (!Number.isSafeInteger(value)) throw new MalformedFrame(`${what} is ${value}, not a safe integer`);
    if (value < min) throw new MalformedFrame(`${what} is ${value}, less than ${min}`);
    return value;
  }

  /** Reads a finite, non-negative number. */
  duration(what: string): number {
    const value = this.#number(what, 'a number');
    if (!(value >= 0 && value < Number.POSITIVE_INFINITY)) {
      throw new MalformedFrame(`${what} is ${value}, not a finite non-negative number`);
    }
    return value;
  }

  flag(what: string): boolean {
    const first = this.#byte(what);
    if (first === 0xc2) return false;
    if (first === 0xc3) return true;
    return this.#unexpected(what, 'true or false', first);
  }

  /** Reads a string of printable ASCII. */
  text(what: string): string {
    return this.#text(what).text;
  }

  /** Reads a NodeId or a GroupId. */
  name(what: string): string {
    const { text: value, isName } = this.#text(what);
    if (!isName) throw new MalformedFrame(`${what} ${JSON.stringify(value)} is not a valid name`);
    return value;
  }

  /** Reads an Incarnation or a ClusterId. */
  hexId(what: string): string {
    const { text: value, isHexId } = this.#text(what);
    if (!isHexId) {
      throw new MalformedFrame(`${what} ${JSON.stringify(value)} is not 16 lower-case hex digits`);
    }
    return value;
  }

  hexIdOrNull(what: string): string | null {
    return this.nothing() ? null : this.hexId(what);
  }

  requestId(): RequestId {
    return { boot: this.integer('boot'), sequence: this.integer('sequence') };
  }

  /** Reads a SHA-256 digest in hex. */
  digest(what: string): string {
    const value = this.text(what);
    if (!digestPattern.test(value)) {
      throw new MalformedFrame(`${what} ${JSON.stringify(value)} is not 64 lower-case hex digits`);
    }
    return value;
  }

  /** Reads a UTF-8 string. */
  unicode(what: string): string {
    const first = this.#byte(what);
    let length = first & 0x1f;
    if (first === 0xd9) length = this.#shortest(this.#uint(1, what), 0x20, what);
    else if (first === 0xda) length = this.#shortest(this.#uint(2, what), 0x100, what);
    else if ((first & 0xe0) !== 0xa0) return this.#unexpected(what, 'a string', first);
    const start = this.#take(length, what);
    try {
      return utf8.decode(this.#bytes.subarray(start, this.position));
    } catch (cause) {
      throw new MalformedFrame(`${what} is not UTF-8`, { cause });
    }
  }

  /** If the next value is null, skips it and returns true. */
  nothing(): boolean {
    if (this.#bytes[this.position] !== 0xc0) return false;
    this.position += 1;
    return true;
  }

  #text(what: string): KnownText {
    const first = this.#byte(what);
    let length = first & 0x1f;
    if (first === 0xd9) length = this.#shortest(this.#uint(1, what), 0x20, what);
    else if ((first & 0xe0) !== 0xa0) return this.#unexpected(what, 'a string', first);
    const known = textAt(this.#bytes, this.#take(length, what), this.position);
    if (known === null) throw new MalformedFrame(`${what} has characters other than printable ASCII`);
    return known;
  }

  #number(what: string, expected: string): number {
    const first = this.#byte(what);
    if (first < 0x80) return first;
    if (first === 0xcc) return this.#shortest(this.#uint(1, what), 0x80, what);
    if (first === 0xcd) return this.#shortest(this.#uint(2, what), 0x100, what);
    if (first === 0xce) return this.#shortest(this.#uint(4, what), 0x1_0000, what);
    if (first !== 0xcb) return this.#unexpected(what, expected, first);
    const value = bufferOf(this.#bytes).readDoubleBE(this.#take(8, what));
    // msgpackr writes a float64 only for numbers that do not fit a 32-bit integer.
    if (Number.isInteger(value) && value < 2 ** 32 && value >= -(2 ** 31)) {
      throw new MalformedFrame(`${what} is not in its shortest form`);
    }
    return value;
  }

  #byte(what: string): number {
    return this.#bytes[this.#take(1, what)] ?? 0;
  }

  #uint(length: number, what: string): number {
    let value = 0;
    for (let at = this.#take(length, what); at < this.position; at += 1)
      value = value * 256 + (this.#bytes[at] ?? 0);
    return value;
  }

  #take(length: number, what: string): number {
    const start = this.position;
    if (start + length > this.#bytes.length)
      throw new MalformedFrame(`the frame ends in the middle of ${what}`);
    this.position = start + length;
    return start;
  }

  #shortest(value: number, min: number, what: string): number {
    if (value < min) throw new MalformedFrame(`${what} is not in its shortest form`);
    return value;
  }

  #unexpected(what: string, expected: string, first: number): never {
    throw new MalformedFrame(
      `${what}: expected ${expected}, found byte 0x${first.toString(16).padStart(2, '0')}`,
    );
  }
}

/**
 * Keeps a leading byte-order mark as an ordinary character. Stripping it would give one string two encodings.
 */
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
