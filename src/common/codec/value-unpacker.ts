import { Buffer } from 'node:buffer';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { prepareForKey } from '../../platform/index-keys.ts';
import {
  Extension,
  PREFIX_EXTENSIONS,
  readExtension,
  readPrefixed,
  SELF_CONTAINED_EXTENSIONS,
} from './extensions.ts';
import { checkPacked, isArrayTag } from './packed-check.ts';
import { fieldName, NAME_LENGTH_MAX, shortText } from './short-texts.ts';
import { DEPTH_MAX, losesMark } from './value-packer.ts';

/**
 * Decodes what any release has encoded, to the value that it first decoded to. Each string gets its own memory, so a state
 * machine that keeps the id of each command does not keep the commands. Objects stay within their weight (index-keys.ts).
 *
 * Entries of the first release and lossy results can have *unusual* parts, which `ValuePacker` never writes: a key that is no
 * string or is `__proto__`, a long string with a byte order mark, an error whose message is no string, or deeper nesting.
 *
 * @param isUntrusted - If true, unusual parts are refused.
 * @throws RangeError if the bytes are malformed or refused, or what a constructor throws, as for an invalid pattern.
 */
export function unpackValue(bytes: Uint8Array, isUntrusted: boolean): unknown {
  try {
    return unpacker.unpack(bytes, isUntrusted);
  } catch (error) {
    checkPacked(bytes);
    throw error === REFUSED
      ? new RangeError('the encoded value is not one that the default codec writes')
      : error;
  }
}

/** Of untrusted bytes, it accepts none that `checkPacked` refuses. */
class ValueUnpacker {
  #bytes = scratch;
  #view = scratchView;
  #at = 0;
  #end = 0;
  /** How many more array items the input can hold. Nested headers could otherwise each claim all of it. */
  #itemsLeft = 0;
  #isUntrusted = false;

  unpack(bytes: Uint8Array, isUntrusted: boolean): unknown {
    this.#isUntrusted = isUntrusted;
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
      if (this.#at !== this.#end) throw REFUSED;
      return value;
    } finally {
      this.#bytes = scratch;
      this.#view = scratchView;
    }
  }

  #value(depth: number): unknown {
    if (depth > DEPTH_MAX) this.#noteUnusual();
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
        return this.#extension(tag, this.#size(tag - 0xc7), depth);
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
        if (tag < 0xd4) throw REFUSED;
        return this.#extension(tag, 1 << (tag - 0xd4), depth);
    }
  }

  #array(length: number, depth: number): unknown[] {
    this.#itemsLeft -= length;
    if (this.#itemsLeft < 0) throw REFUSED;
    const items = new Array<unknown>(length);
    for (let at = 0; at < length; at += 1) items[at] = this.#value(depth + 1);
    return items;
  }

  #object(size: number, depth: number): object {
    const object: Record<string, unknown> = {};
    let takesAnyKey = false;
    for (let left = size; left > 0; left -= 1) {
      const given = this.#key(depth + 1);
      const key = typeof given === 'string' && given !== '__proto__' ? given : this.#unusualKey(given);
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

  #unusualKey(key: unknown): string {
    this.#noteUnusual();
    if (typeof key === 'object' && key !== null) throw REFUSED;
    return key === '__proto__' ? '__proto_' : String(key);
  }

  #noteUnusual(): void {
    if (this.#isUntrusted) throw REFUSED;
  }

  #text(length: number): string {
    const start = this.#skip(length);
    const short = shortText(this.#bytes, start, length);
    if (short !== null) return short;
    const text = this.#bytes.toString(undefined, start, this.#at);
    if (this.#bytes[start] === 0xef && losesMark(text)) this.#noteUnusual();
    return text;
  }

  #extension(tag: number, length: number, depth: number): unknown {
    const type = this.#uint8();
    const start = this.#skip(length);
    const isMarker = tag === 0xd4;
    if (isMarker && type === Extension.undefined) return undefined;
    if (SELF_CONTAINED_EXTENSIONS.includes(type)) return readExtension(type, this.#bytes, start, this.#at);
    if (!isMarker || !PREFIX_EXTENSIONS.includes(type) || !isArrayTag(this.#bytes[this.#at] ?? 0))
      throw REFUSED;
    const parts = this.#value(depth) as unknown[];
    const hasTexts = typeof parts[0] === 'string' && typeof parts[1] === 'string';
    if (type !== Extension.set && !hasTexts) this.#noteUnusual();
    return readPrefixed(type, parts);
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
    if (length > this.#end - start) throw REFUSED;
    this.#at = start + length;
    return start;
  }
}

const REFUSED = Symbol('refused input');

const scratch: Buffer = Buffer.alloc(4096);
const scratchView: DataView = new DataView(scratch.buffer, scratch.byteOffset, scratch.length);
const unpacker = new ValueUnpacker();
