import { PREFIX_EXTENSIONS, SELF_CONTAINED_EXTENSIONS } from './extensions.ts';
import { DEPTH_MAX } from './value-packer.ts';

/**
 * Says what is wrong with bytes that the default codec cannot decode. Accepts exactly one complete value of the types that
 * `ValuePacker` writes, in any of their MessagePack encodings.
 *
 * @throws RangeError for any other input.
 */
export function checkPacked(bytes: Uint8Array): void {
  new PackedReader(bytes).readAll();
}

/** Walks through an encoded value without building it. A subclass sees each part through the protected methods. */
export class PackedReader {
  protected readonly bytes: Uint8Array;
  protected at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** @throws RangeError, as `checkPacked` does. */
  readAll(): void {
    this.value(0);
    if (this.#remaining !== 0)
      throw new RangeError(`the encoded value is followed by ${this.#remaining} extra bytes`);
  }

  protected value(depth: number): void {
    if (depth > DEPTH_MAX)
      throw new RangeError(`the encoded value is nested more than ${DEPTH_MAX} levels deep`);
    const tag = this.#uint(1);
    if (tag < 0x80 || tag >= 0xe0) this.scalar(0);
    else if (tag < 0x90) this.object(this.#count(tag & 0x0f), depth);
    else if (tag < 0xa0) this.array(this.#count(tag & 0x0f), depth);
    else if (tag < 0xc0) this.text(tag & 0x1f);
    else if (tag >= 0xde) this.object(this.#count(this.#uint(2 << (tag - 0xde))), depth);
    else if (tag >= 0xdc) this.array(this.#count(this.#uint(2 << (tag - 0xdc))), depth);
    else if (tag >= 0xd9) this.text(this.#uint(1 << (tag - 0xd9)));
    else this.#other(tag, depth);
  }

  protected array(length: number, depth: number): void {
    for (let left = length; left > 0; left -= 1) this.value(depth + 1);
  }

  protected object(size: number, depth: number): void {
    for (let left = 2 * size; left > 0; left -= 1) this.value(depth + 1);
  }

  protected text(length: number): void {
    this.skip(length);
  }

  protected binary(length: number): void {
    this.skip(length);
  }

  /** Reads a number, a bigint, a boolean or null, which has `length` bytes beside its tag. */
  protected scalar(length: number): void {
    this.skip(length);
  }

  protected extension(type: number, length: number, depth: number): void {
    this.skip(length);
    if (PREFIX_EXTENSIONS.includes(type)) {
      // A prefix and its array are one level, as they are for the encoder. Anything else after a prefix counts as
      // another level, so that a chain of prefixes is bounded too.
      this.value(isArrayTag(this.bytes[this.at] ?? 0) ? depth : depth + 1);
    } else if (!SELF_CONTAINED_EXTENSIONS.includes(type))
      throw new RangeError(`the encoded value contains an unsupported extension of type ${type}`);
  }

  protected skip(length: number): void {
    this.at += this.#count(length);
  }

  get #remaining(): number {
    return this.bytes.length - this.at;
  }

  #other(tag: number, depth: number): void {
    if (tag >= 0xd4) this.#extension(1 << (tag - 0xd4), depth);
    else if (tag >= 0xcc) this.scalar(1 << (tag & 0x03));
    else if (tag >= 0xca) this.scalar(tag === 0xca ? 4 : 8);
    else if (tag >= 0xc7) this.#extension(this.#uint(1 << (tag - 0xc7)), depth);
    else if (tag >= 0xc4) this.binary(this.#uint(1 << (tag - 0xc4)));
    else if (tag === 0xc1)
      throw new RangeError('the encoded value contains the reserved MessagePack tag 0xc1');
    else this.scalar(0);
  }

  #extension(length: number, depth: number): void {
    this.extension(this.#uint(1), length, depth);
  }

  /** Each counted part takes at least one byte, so the work is bounded by the input length whatever count the input claims. */
  #count(count: number): number {
    if (count > this.#remaining) throw new RangeError('the encoded value is truncated');
    return count;
  }

  #uint(length: number): number {
    this.skip(length);
    let value = 0;
    for (let at = this.at - length; at < this.at; at += 1) value = value * 256 + (this.bytes[at] ?? 0);
    return value;
  }
}

export function isArrayTag(tag: number): boolean {
  return (tag >= 0x90 && tag < 0xa0) || tag === 0xdc || tag === 0xdd;
}
