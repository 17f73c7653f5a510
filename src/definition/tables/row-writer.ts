// A row is stored as its encoding (common/items/item-tags.ts), in a string with one character for each byte.
// A string cannot be changed, so handlers, undo and snapshots can all share it. It keeps nothing else alive,
// takes less memory than an object with its fields, and gives the garbage collector no pointers to follow.
//
// `ItemWriter` writes the same bytes. It accepts more types, checks its input, and is several times slower.
import { BINARY_TYPES, COUNT_MAX, Tag } from '../../common/items/item-tags.ts';
import { finish, mix } from './hash.ts';

/** The encoding of data, followed by the four bytes of its hash. */
export type Encoded = string;

export const ROW_BYTES_MAX = 1024 * 1024;
export const BUFFER = BINARY_TYPES.indexOf(Buffer);

const UINT8_ARRAY = BINARY_TYPES.indexOf(Uint8Array);
const HASH_BYTES = 4;
const FIRST_BYTES = 4096;
/** Two tags and a double, or two tags and a size, take at most this much. */
const PREFIX_BYTES_MAX = 10;
/**
 * Up to this length, a loop copies a string faster than a call into Node.js does. Its size then takes one
 * byte.
 */
const SHORT_TEXT_MAX = 48;

/**
 * Returns null if the encoding has more than `ROW_BYTES_MAX` bytes.
 *
 * @param value - A result of `asData`, or of decoding.
 */
export function encodeRow(value: unknown): Encoded | null {
  return writer.encode(value);
}

/**
 * Returns the hash of data of any size. It ignores the order of fields, so reordering them in a handler is no
 * divergence.
 */
export function hashData(value: unknown): number {
  return writer.hash(value);
}

/** Returns the `hashData` of an encoded row. */
export function hashOf(row: Encoded): number {
  let hash = 0;
  for (let at = row.length - HASH_BYTES; at < row.length; at += 1) hash = (hash << 8) | row.charCodeAt(at);
  return hash;
}

/** Returns the encoding without its hash. */
export function itemOf(row: Encoded): string {
  return row.slice(0, -HASH_BYTES);
}

/** One instance serves all state machines, because each call finishes before the next begins. */
class RowWriter {
  #bytes: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  #words = new DataView(this.#bytes.buffer);
  #at = 0;

  encode(value: unknown): Encoded | null {
    this.#at = 0;
    const hash = this.#value(value, 0);
    const length = this.#at;
    this.#reserve(HASH_BYTES);
    this.#words.setInt32(length, hash);
    const row = length > ROW_BYTES_MAX ? null : this.#bytes.toString('latin1', 0, length + HASH_BYTES);
    this.#shrink();
    return row;
  }

  hash(value: unknown): number {
    this.#at = 0;
    const hash = this.#value(value, 0);
    this.#shrink();
    return hash;
  }

  #shrink(): void {
    if (this.#bytes.length > 2 * ROW_BYTES_MAX) this.#use(Buffer.allocUnsafeSlow(FIRST_BYTES));
  }

  /**
   * Writes a value, and returns its hash. That also covers the bytes since `from`, which are the name of its
   * field.
   */
  #value(value: unknown, from: number): number {
    this.#reserve(PREFIX_BYTES_MAX);
    if (typeof value === 'string') this.#text(value);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'bigint') {
      this.#bytes[this.#at++] = Tag.bigint;
      this.#text(String(value));
    } else if (typeof value !== 'object' || value === null)
      this.#bytes[this.#at++] = Tag[`${value as boolean | null | undefined}`];
    else if (Array.isArray(value)) return this.#items(value, from);
    else if (value instanceof Date) {
      this.#bytes[this.#at++] = Tag.date;
      this.#number(value.getTime());
    } else if (ArrayBuffer.isView(value)) this.#binary(value as Uint8Array);
    else return this.#fields(value as Record<string, unknown>, from);
    return this.#hashSince(from);
  }

  #items(items: readonly unknown[], from: number): number {
    this.#sized(Tag.array, items.length);
    let hash = this.#hashSince(from);
    for (const item of items) hash = mix(hash, this.#value(item, this.#at));
    return hash;
  }

  #fields(fields: Readonly<Record<string, unknown>>, from: number): number {
    const names = Object.keys(fields);
    this.#sized(Tag.object, names.length);
    const hash = this.#hashSince(from);
    let sum = 0;
    for (const name of names) {
      const nameAt = this.#at;
      this.#text(name);
      sum = (sum + finish(this.#value(fields[name], nameAt))) | 0;
    }
    return mix(hash, sum);
  }

  /** Mixes big-endian words, and then the remaining bytes as one more. */
  #hashSince(from: number): number {
    const to = this.#at;
    let hash = to - from;
    let at = from;
    for (; at + 4 <= to; at += 4) hash = mix(mix(hash, 1), this.#words.getInt32(at));
    let rest = 0;
    for (; at < to; at += 1) rest = (rest << 8) | this.#words.getUint8(at);
    return mix(mix(hash, 1), rest);
  }

  #binary(bytes: Uint8Array): void {
    this.#bytes[this.#at++] = Tag.binary;
    this.#sized(Buffer.isBuffer(bytes) ? BUFFER : UINT8_ARRAY, bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #number(value: number): void {
    if (Number.isInteger(value) && value >= 0 && value <= COUNT_MAX && !Object.is(value, -0)) {
      this.#sized(Tag.count, value);
      return;
    }
    this.#bytes[this.#at++] = Tag.double;
    if (!Number.isNaN(value)) this.#bytes.writeDoubleBE(value, this.#at);
    // The bits of a NaN depend on the processor, and on the operation that made it.
    else this.#bytes.write('7ff8000000000000', this.#at, 'hex');
    this.#at += 8;
  }

  #text(text: string): void {
    if (text.length <= SHORT_TEXT_MAX && this.#shortAscii(text)) return;
    const length = Buffer.byteLength(text);
    this.#reserve(PREFIX_BYTES_MAX + length);
    this.#sized(Tag.string, length);
    this.#at += this.#bytes.write(text, this.#at);
  }

  #shortAscii(text: string): boolean {
    const { length } = text;
    this.#reserve(2 + length);
    const bytes = this.#bytes;
    const from = this.#at + 2;
    for (let at = 0; at < length; at += 1) {
      const unit = text.charCodeAt(at);
      if (unit > 0x7f) return false;
      bytes[from + at] = unit;
    }
    bytes[from - 2] = Tag.string;
    bytes[from - 1] = length;
    this.#at = from + length;
    return true;
  }

  #sized(tag: number, size: number): void {
    this.#bytes[this.#at++] = tag;
    let rest = size;
    for (; rest > 0x7f; rest >>>= 7) this.#bytes[this.#at++] = 0x80 | (rest & 0x7f);
    this.#bytes[this.#at++] = rest;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.#bytes.length, this.#at + length));
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#use(larger);
  }

  #use(bytes: Buffer): void {
    // The call comes first, so that a stack overflow cannot leave the two on different buffers.
    this.#words = new DataView(bytes.buffer);
    this.#bytes = bytes;
  }
}

const writer = new RowWriter();
