// A row is stored as its encoding (common/items/item-tags.ts), in a string with one character for each byte. A string
// cannot be changed, so handlers, undo and snapshots can all share it. It keeps nothing else alive, takes less memory than
// an object with its fields, and gives the garbage collector no pointers to follow.
//
// `ItemWriter` and `ItemReader` use the same bytes. They accept more types, check their input, and are several times slower.
import { BINARY_TYPES, COUNT_MAX, Tag } from '../../common/items/item-tags.ts';

/** The encoding of a value that `copyData` has returned. */
export type Encoded = string;

export const ROW_BYTES_MAX = 1024 * 1024;

const BUFFER = BINARY_TYPES.indexOf(Buffer);
const UINT8_ARRAY = BINARY_TYPES.indexOf(Uint8Array);
/** Two tags and a double, or two tags and a size, take at most this much. */
const PREFIX_BYTES_MAX = 10;
/** Up to this length, a loop copies a string faster than a call into Node.js does. Its size then takes one byte. */
const SHORT_TEXT_MAX = 48;
/** V8 makes a long slice refer to the whole string. A caller may keep one field of a row, so only small rows are sliced. */
const SLICED_ROW_MAX = 256;

/** Returns null if the encoding has more than `bytesMax` bytes. */
export function encodeRow(value: unknown, bytesMax = ROW_BYTES_MAX): Encoded | null {
  return writer.encode(value, bytesMax);
}

export function decodeRow(row: Encoded): unknown {
  return new RowReader(row).value();
}

/** It calls no code of the user, so one instance serves all state machines. */
class RowWriter {
  #bytes = Buffer.allocUnsafeSlow(4096);
  #at = 0;

  encode(value: unknown, bytesMax: number): Encoded | null {
    this.#at = 0;
    this.#value(value);
    const row = this.#at > bytesMax ? null : this.#bytes.toString('latin1', 0, this.#at);
    if (this.#bytes.length > 2 * ROW_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(4096);
    return row;
  }

  #value(value: unknown): void {
    this.#reserve(PREFIX_BYTES_MAX);
    if (typeof value === 'string') this.#text(value);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'object' && value !== null) this.#object(value);
    else if (typeof value === 'bigint') {
      this.#bytes[this.#at++] = Tag.bigint;
      this.#text(String(value));
    } else this.#bytes[this.#at++] = Tag[`${value as boolean | null | undefined}`];
  }

  #object(value: object): void {
    if (Array.isArray(value)) {
      this.#sized(Tag.array, value.length);
      for (const item of value) this.#value(item);
    } else if (value instanceof Date) {
      this.#bytes[this.#at++] = Tag.date;
      this.#number(value.getTime());
    } else if (ArrayBuffer.isView(value)) {
      this.#bytes[this.#at++] = Tag.binary;
      this.#sized(Buffer.isBuffer(value) ? BUFFER : UINT8_ARRAY, value.byteLength);
      this.#reserve(value.byteLength);
      this.#bytes.set(value as Uint8Array, this.#at);
      this.#at += value.byteLength;
    } else {
      const names = Object.keys(value);
      this.#sized(Tag.object, names.length);
      for (const name of names) {
        this.#text(name);
        this.#value((value as Record<string, unknown>)[name]);
      }
    }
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
    this.#bytes = larger;
  }
}

const writer = new RowWriter();
const double = new DataView(new ArrayBuffer(8));

/** A position in a row that `encodeRow` has made. */
export class RowCursor {
  protected readonly row: Encoded;
  protected at = 0;

  constructor(row: Encoded) {
    this.row = row;
  }

  protected byte(): number {
    return this.row.charCodeAt(this.at++);
  }

  protected size(): number {
    let size = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.byte();
      size |= (byte & 0x7f) << shift;
      if (byte < 0x80) return size;
    }
  }
}

class RowReader extends RowCursor {
  value(): unknown {
    const tag = this.byte();
    switch (tag) {
      case Tag.string:
        return this.#text();
      case Tag.count:
        return this.size();
      case Tag.object:
        return this.#fields();
      case Tag.array:
        return this.#items();
      case Tag.double:
        for (let at = 0; at < 8; at += 1) double.setUint8(at, this.byte());
        return double.getFloat64(0);
      case Tag.date:
        return new Date(this.value() as number);
      case Tag.bigint:
        return BigInt(this.value() as string);
      case Tag.binary:
        return this.#binary();
      case Tag.undefined:
        return undefined;
      default:
        return tag === Tag.null ? null : tag === Tag.true;
    }
  }

  #fields(): object {
    const fields: Record<string, unknown> = {};
    for (let left = this.size(); left > 0; left -= 1) {
      this.at += 1;
      const name = this.#text(true);
      fields[name] = this.value();
    }
    return fields;
  }

  #items(): unknown[] {
    const items: unknown[] = [];
    for (let left = this.size(); left > 0; left -= 1) items.push(this.value());
    return items;
  }

  /** @param isName - V8 keeps its own copy of a field's name. */
  #text(isName = false): string {
    const { row } = this;
    const length = this.size();
    const from = this.at;
    this.at += length;
    const bytes = row.slice(from, this.at);
    if (length < 13 || isName || row.length <= SLICED_ROW_MAX) {
      let bits = 0;
      for (let at = from; at < this.at; at += 1) bits |= row.charCodeAt(at);
      if (bits < 0x80) return bytes;
    }
    return Buffer.from(bytes, 'latin1').toString();
  }

  #binary(): Uint8Array {
    const type = this.byte();
    const bytes = Buffer.alloc(this.size());
    bytes.write(this.row.slice(this.at, this.at + bytes.length), 'latin1');
    this.at += bytes.length;
    return type === BUFFER ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}
