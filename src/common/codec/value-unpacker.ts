import { Buffer } from 'node:buffer';
import { pack, Unpackr } from 'msgpackr';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { prepareForKey } from '../../platform/index-keys.ts';
import { checkPacked, isArrayTag, PREFIX_EXTENSIONS, SELF_CONTAINED_EXTENSIONS } from './packed-check.ts';
import { fieldName, NAME_LENGTH_MAX, shortText } from './short-texts.ts';
import { DEPTH_MAX, losesMark } from './value-packer.ts';

/**
 * Decodes MessagePack to the value that msgpackr returns, or throws msgpackr's error.
 *
 * msgpackr cuts the strings of a value out of blocks of up to 6,000 characters, and V8 keeps a whole block
 * alive for any one of them. A state machine that keeps the id of each command would thereby keep the
 * commands. This decoder gives each string its own memory, and keeps objects within their weight (index-keys.ts). It reads what
 * `ValuePacker` writes, and leaves other input, which only old entries have, to msgpackr.
 *
 * @param isUntrusted - If true, other input is refused with a RangeError.
 */
export function unpackValue(bytes: Uint8Array, isUntrusted: boolean): unknown {
  try {
    return unpacker.unpack(bytes);
  } catch (error) {
    if (!isUntrusted) return unpackr.unpack(bufferOf(bytes));
    checkPacked(bytes);
    throw error === UNUSUAL
      ? new RangeError('the encoded value is not one that the default codec writes')
      : error;
  }
}

/** Accepts nothing that `checkPacked` refuses. */
class ValueUnpacker {
  #bytes = scratch;
  #view = scratchView;
  #at = 0;
  #end = 0;
  /** How many more array items the input can hold. Nested headers could otherwise each claim all of it. */
  #itemsLeft = 0;

  /** @throws if the input is unusual or malformed. */
  unpack(bytes: Uint8Array): unknown {
    // Making a Buffer and a DataView takes longer than copying a small value.
    if (bytes.length <= scratch.length) scratch.set(bytes);
    else {
      this.#bytes = bufferOf(bytes);
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    }
    this.#at = 0;
    this.#end = this.#itemsLeft = bytes.length;
    try {
      const value = this.#value(0);
      if (this.#at !== this.#end) throw UNUSUAL;
      return value;
    } finally {
      this.#bytes = scratch;
      this.#view = scratchView;
    }
  }

  #value(depth: number): unknown {
    if (depth > DEPTH_MAX) throw UNUSUAL;
    const tag = this.#uint8();
    if (tag < 0x80) return tag;
    if (tag >= 0xe0) return tag - 0x100;
    if (tag < 0x90) return this.#object(tag - 0x80, depth);
    if (tag < 0xa0) return this.#array(tag - 0x90, depth);
    if (tag < 0xc0) return this.#text(tag - 0xa0);
    if (tag >= 0xde) return this.#object(this.#size(tag - 0xdd), depth);
    if (tag >= 0xdc) return this.#array(this.#size(tag - 0xdb), depth);
    if (tag >= 0xd9) return this.#text(this.#size(tag - 0xd9));
    return this.#other(tag, depth);
  }

  #other(tag: number, depth: number): unknown {
    const start = this.#at - 1;
    switch (tag) {
      case 0xc0:
        return null;
      case 0xc2:
      case 0xc3:
        return tag === 0xc3;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return Uint8Array.prototype.slice.call(this.#bytes, this.#skip(this.#size(tag - 0xc4)), this.#at);
      case 0xc7:
      case 0xc8:
      case 0xc9:
        return this.#extension(start, this.#size(tag - 0xc7), depth);
      case 0xca:
        return this.#view.getFloat32(this.#skip(4));
      case 0xcb:
        return this.#view.getFloat64(this.#skip(8));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#size(tag - 0xcc);
      case 0xcf:
        return this.#view.getBigUint64(this.#skip(8));
      case 0xd0:
        return this.#view.getInt8(this.#skip(1));
      case 0xd1:
        return this.#view.getInt16(this.#skip(2));
      case 0xd2:
        return this.#view.getInt32(this.#skip(4));
      case 0xd3:
        return this.#view.getBigInt64(this.#skip(8));
      default:
        if (tag < 0xd4) throw UNUSUAL;
        return this.#extension(start, 1 << (tag - 0xd4), depth);
    }
  }

  #array(length: number, depth: number): unknown[] {
    this.#itemsLeft -= length;
    if (this.#itemsLeft < 0) throw UNUSUAL;
    const items = new Array<unknown>(length);
    for (let at = 0; at < length; at += 1) items[at] = this.#value(depth + 1);
    return items;
  }

  #object(size: number, depth: number): object {
    const object: Record<string, unknown> = {};
    let takesAnyKey = false;
    for (let left = size; left > 0; left -= 1) {
      const key = this.#key(depth + 1);
      if (typeof key !== 'string' || key === '__proto__') throw UNUSUAL;
      if (!takesAnyKey) takesAnyKey = prepareForKey(object, key);
      object[key] = this.#value(depth + 1);
    }
    return object;
  }

  #key(depth: number): unknown {
    const length = (this.#bytes[this.#at] as number) - 0xa0;
    const isShortString = length > 0 && length <= NAME_LENGTH_MAX;
    return isShortString ? fieldName(this.#bytes, this.#skip(1 + length) + 1, length) : this.#value(depth);
  }

  #text(length: number): string {
    const start = this.#skip(length);
    const short = shortText(this.#bytes, start, length);
    if (short !== null) return short;
    const text = this.#bytes.toString(undefined, start, this.#at);
    if (this.#bytes[start] === 0xef && losesMark(text)) throw UNUSUAL;
    return text;
  }

  /** Lets msgpackr build a date, a typed array or a bigint from the bytes of that part alone. */
  #extension(start: number, length: number, depth: number): unknown {
    const type = this.#uint8();
    this.#skip(length);
    const isMarker = this.#bytes[start] === 0xd4;
    if (isMarker && type === UNDEFINED) return undefined;
    if (SELF_CONTAINED_EXTENSIONS.includes(type))
      return unpackr.unpack(this.#bytes, { start, end: this.#at });
    if (!isMarker || !PREFIX_EXTENSIONS.includes(type) || !isArrayTag(this.#bytes[this.#at] ?? 0))
      throw UNUSUAL;
    const parts = this.#value(depth) as unknown[];
    if (type === SET) return new Set(parts);
    const [first, second, cause] = parts;
    if (typeof first !== 'string' || typeof second !== 'string') throw UNUSUAL;
    return type === ERROR ? errorOf(first, second, cause) : new RegExp(first, second);
  }

  /** Reads an unsigned integer of `2 ** order` bytes. */
  #size(order: number): number {
    if (order === 0) return this.#uint8();
    return order === 1 ? this.#view.getUint16(this.#skip(2)) : this.#view.getUint32(this.#skip(4));
  }

  #uint8(): number {
    return this.#bytes[this.#skip(1)] as number;
  }

  /** Moves past `length` bytes, and returns their offset. */
  #skip(length: number): number {
    const start = this.#at;
    if (length > this.#end - start) throw UNUSUAL;
    this.#at = start + length;
    return start;
  }
}

/** msgpackr chooses the class of an error, and gets no cause, because it would decode that in its own way. */
function errorOf(name: string, message: string, cause: unknown): Error {
  const error: Error = unpackr.unpack(
    Buffer.concat([Buffer.of(0xd4, ERROR, 0), pack([name, message, null])]),
  );
  if (Object.hasOwn(error, 'cause')) error.cause = cause;
  return error;
}

const UNDEFINED = 0x00;
const ERROR = 0x65;
const SET = 0x73;
const UNUSUAL = Symbol('unusual input');

const scratch: Buffer = Buffer.alloc(4096);
const scratchView: DataView = new DataView(scratch.buffer, scratch.byteOffset, scratch.length);
const unpacker = new ValueUnpacker();
// Bytes are copied. Otherwise a decoded value would alias those in the log or in a session's results, and a
// caller that modified the value would corrupt them.
const unpackr = new Unpackr({ useRecords: false, copyBuffers: true });
