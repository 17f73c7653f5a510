import { Tag } from '../../common/items/item-tags.ts';
import { prepareForKey } from '../../platform/index-keys.ts';
import { BUFFER, type Encoded } from './row-writer.ts';

/**
 * V8 makes a slice of this length refer to the whole string. A caller may keep one field, so only small rows
 * are sliced.
 */
export const SLICE_LENGTH_MIN = 13;
const SLICED_ROW_MAX = 256;
const NAMES = 256;

const recentNames: string[] = Array(NAMES).fill('');
const double = new DataView(new ArrayBuffer(8));

/** Returns a new copy of the data that `encodeRow` was given. */
export function decodeRow(row: Encoded): unknown {
  return new RowReader(row).value();
}

/**
 * Returns a row without one of its fields, whose size then hardly adds to the cost. The other texts may be slices of the encoded row,
 * so the caller must not keep them.
 */
export function glanceAtRow(row: Encoded, omitted: string): unknown {
  return new RowReader(row, true).without(omitted);
}

/** Whether the ASCII texts of the decoded row refer to the encoded one. */
export const hasSlices = (row: Encoded): boolean => row.length <= SLICED_ROW_MAX;

/** Returns one item of a row that is a list, or undefined if the list is shorter. Of the items before it, the strings are skipped and not decoded. */
export function decodeItemAt(row: Encoded, position: number): unknown {
  return new RowReader(row).itemAt(position);
}

class RowReader {
  readonly #row: Encoded;
  readonly #maySlice: boolean;
  #at = 0;

  constructor(row: Encoded, maySlice = hasSlices(row)) {
    this.#row = row;
    this.#maySlice = maySlice;
  }

  value(): unknown {
    const tag = this.#byte();
    switch (tag) {
      case Tag.string:
        return this.#text();
      case Tag.count:
        return this.#size();
      case Tag.object:
        return this.#fields();
      case Tag.array:
        return this.#items(this.#size());
      case Tag.double:
        for (let at = 0; at < 8; at += 1) double.setUint8(at, this.#byte());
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

  itemAt(position: number): unknown {
    this.#byte();
    if (position >= this.#size()) return undefined;
    for (let left = position; left > 0; left -= 1) this.#skip();
    return this.value();
  }

  without(omitted: string): unknown {
    if (this.#row.charCodeAt(this.#at) !== Tag.object) return this.value();
    this.#at += 1;
    return this.#fields(omitted);
  }

  #skip(): void {
    const tag = this.#row.charCodeAt(this.#at);
    if (tag !== Tag.string && tag !== Tag.object && tag !== Tag.array) this.value();
    else {
      this.#at += 1;
      const size = this.#size();
      if (tag === Tag.string) this.#at += size;
      else for (let left = tag === Tag.object ? 2 * size : size; left > 0; left -= 1) this.#skip();
    }
  }

  #fields(omitted?: string): object {
    const fields: Record<string, unknown> = {};
    let takesAnyKey = false;
    for (let left = this.#size(); left > 0; left -= 1) {
      const name = this.#name();
      if (!takesAnyKey) takesAnyKey = prepareForKey(fields, name);
      if (name === omitted) this.#skip();
      else fields[name] = this.value();
    }
    return fields;
  }

  #items(length: number): unknown[] {
    const items = new Array<unknown>(length);
    for (let at = 0; at < length; at += 1) items[at] = this.value();
    return items;
  }

  /**
   * A new string must be looked up in V8's table of names before it can name a field, which takes longer than
   * this.
   */
  #name(): string {
    const row = this.#row;
    const length = row.charCodeAt(this.#at + 1);
    const from = this.#at + 2;
    const slot = (31 * length + 7 * row.charCodeAt(from) + row.charCodeAt(from + length - 1)) & (NAMES - 1);
    const known = recentNames[slot] as string;
    let same = known.length === length ? 0 : -1;
    while (same >= 0 && same < length && known.charCodeAt(same) === row.charCodeAt(from + same)) same += 1;
    if (same === length) {
      this.#at = from + length;
      return known;
    }
    this.#at += 1;
    const name = this.#text();
    // Only a short ASCII name equals its bytes.
    if (length < 0x80 && name.length === length) recentNames[slot] = name;
    return name;
  }

  #text(): string {
    const row = this.#row;
    const length = this.#size();
    const from = this.#at;
    this.#at += length;
    const bytes = row.slice(from, this.#at);
    if (length < SLICE_LENGTH_MIN || this.#maySlice) {
      let bits = 0;
      for (let at = from; at < this.#at; at += 1) bits |= row.charCodeAt(at);
      if (bits < 0x80) return bytes;
    }
    return Buffer.from(bytes, 'latin1').toString();
  }

  #binary(): Uint8Array {
    const type = this.#byte();
    const bytes = Buffer.alloc(this.#size());
    bytes.write(this.#row.slice(this.#at, this.#at + bytes.length), 'latin1');
    this.#at += bytes.length;
    return type === BUFFER ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  #size(): number {
    let size = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.#byte();
      size |= (byte & 0x7f) << shift;
      if (byte < 0x80) return size;
    }
  }

  #byte(): number {
    return this.#row.charCodeAt(this.#at++);
  }
}
