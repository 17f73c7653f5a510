// Weighs what a call reads: the rows of a list, and the answer to a query. A request's weight (weight.ts) must hold for any bytes that
// a caller sends, so it overstates ordinary rows about nine times. This weight follows how V8 lays values out instead.
//
// The limit is a quarter of the heap, which gives two bounds. A weight is at most 2.5 times the real size, so that no list under a
// tenth of the heap is refused. And a list with its copy takes at most 1.75 times its weight, so that both fit beside a full state.
// test/common/codec/answer-scale.long.test.ts checks them on the real heap.
import { types } from 'node:util';
import { isIndex } from '../../platform/index-keys.ts';
import { DATA_DEPTH_MAX, WEIGHT_PER_BYTE_MAX } from './weight.ts';

/** A weight is this multiple of the estimated size. */
export const SIZE_TO_WEIGHT = 1.5;

/** Sizes in bytes, for a 64-bit V8 without compressed pointers. */
const Size = {
  pointer: 8,
  array: 48,
  /** An object has room for four fields. */
  object: 56,
  /** Further fields lie in an array of their own. */
  moreFields: 24,
  hashTable: 88,
  /** A hash table is between a third and two thirds full. */
  hashEntry: 52,
  hiddenClass: 96,
  /** A hidden class that branches off copies the descriptors of the earlier fields. */
  descriptor: 24,
  /** A field boxes its small integers too, once it has held a fraction in any object of its class. */
  integerField: 4,
  boxedNumber: 16,
  /** An array boxes its fractions unless its decoder has built only arrays of numbers so far. A copy shares the boxes. */
  numberItem: 5,
  bigint: 24,
  date: 112,
  text: 20,
  slice: 32,
  /** Beside the bytes themselves. */
  bytes: 200,
} as const;

/** The first rows of a list are not weighed while they are too short to take more than this share of the limit. Most lists end there. */
const UNWEIGHED_SHARE = 1 / 16;
const INLINE_FIELDS_MAX = 4;
/** V8 turns an object into a hash table when it is assigned more fields than this. */
const CLASS_FIELDS_MAX = 19;
/** Shorter texts count as Latin-1, because the test would cost more than the rest of their weighing. */
const TESTED_LENGTH_MIN = 16;

/** The field names that some object has begun with. Each further name leads to another hidden class. */
class HiddenClass {
  #name: string | null = null;
  #next: HiddenClass | undefined;
  #others: Map<string, HiddenClass> | undefined;

  get hasSuccessor(): boolean {
    return this.#name !== null;
  }

  after(name: string): HiddenClass | undefined {
    return name === this.#name ? this.#next : this.#others?.get(name);
  }

  add(name: string): HiddenClass {
    const next = new HiddenClass();
    if (this.#name === null) [this.#name, this.#next] = [name, next];
    else this.#others = (this.#others ?? new Map()).set(name, next);
    return next;
  }
}

/** Adds up the weights of values that are in memory together. Objects with the same field names share the memory of those. */
export class AnswerScale {
  readonly #sizeMax: number;
  #size = 0;
  readonly #emptyClass = new HiddenClass();
  #names: Set<string> | undefined;
  #hasSlices = false;
  #unweighedBytes: number;

  /** @param weightMax - The scale stops reading a value once the sum has passed this. */
  constructor(weightMax: number) {
    this.#sizeMax = weightMax / SIZE_TO_WEIGHT;
    this.#unweighedBytes = (UNWEIGHED_SHARE * weightMax) / WEIGHT_PER_BYTE_MAX;
  }

  /** It is NaN after a value that is circular, or otherwise deeper than a definition's data may be. */
  get weight(): number {
    return Math.ceil(SIZE_TO_WEIGHT * this.#size);
  }

  get isOver(): boolean {
    return this.#size > this.#sizeMax;
  }

  add(value: unknown): this {
    this.#value(value, 0);
    return this;
  }

  /**
   * Adds one row of a list.
   *
   * @param length - The length of the encoding from which the row was decoded.
   * @param hasSlices - Whether its ASCII texts refer to that encoding, which is in memory anyway.
   */
  addRow(row: unknown, length: number, hasSlices = false): this {
    this.#unweighedBytes -= length;
    if (this.#unweighedBytes >= 0) return this;
    this.#hasSlices = hasSlices;
    this.#size += Size.pointer;
    return this.add(row);
  }

  get #mayContinue(): boolean {
    return this.#size <= this.#sizeMax;
  }

  #value(value: unknown, depth: number): void {
    if (typeof value === 'string') this.#size += this.#sizeOfText(value);
    else if (typeof value === 'number') this.#size += isSmallInteger(value) ? 0 : Size.boxedNumber;
    else if (typeof value === 'bigint') this.#size += sizeOfBigint(value);
    else if (typeof value === 'object' && value !== null) this.#object(value, depth + 1);
  }

  #object(value: object, depth: number): void {
    if (depth > DATA_DEPTH_MAX) this.#size = Number.NaN;
    else if (Array.isArray(value)) this.#items(value, depth);
    else if (Object.getPrototypeOf(value) === Object.prototype) this.#fields(value, depth);
    else if (ArrayBuffer.isView(value)) this.#size += Size.bytes + value.byteLength;
    else if (types.isSet(value) || types.isMap(value)) this.#members(value, depth);
    // The fields of such an instance need not be its data.
    else if ('toJSON' in value) this.#size += Size.date;
    else this.#fields(value, depth);
  }

  #items(items: readonly unknown[], depth: number): void {
    this.#size += Size.array + Size.pointer * items.length;
    for (let at = 0; at < items.length && this.#mayContinue; at += 1) {
      const item = items[at];
      if (typeof item !== 'number') this.#value(item, depth);
      else if (!isSmallInteger(item)) this.#size += Size.numberItem;
    }
  }

  #fields(fields: object, depth: number): void {
    const names = Object.keys(fields);
    // An object lists its indexes first, and keeps them in a hash table (index-keys.ts).
    let indexes = 0;
    while (indexes < names.length && isIndex(names[indexes] as string)) indexes += 1;
    const count = names.length - indexes;
    this.#size += sizeOfObject(count) + sizeOfTable(indexes);
    let known = this.#emptyClass;
    for (let at = 0; at < names.length && this.#mayContinue; at += 1) {
      const name = names[at] as string;
      if (at >= indexes && count > CLASS_FIELDS_MAX) this.#name(name);
      else if (at >= indexes) known = known.after(name) ?? this.#addClass(known, name, at - indexes);
      const field: unknown = fields[name as never];
      if (typeof field === 'number' && isSmallInteger(field)) this.#size += Size.integerField;
      else this.#value(field, depth);
    }
  }

  #addClass(parent: HiddenClass, name: string, earlierFields: number): HiddenClass {
    this.#size += Size.hiddenClass + Size.descriptor * (parent.hasSuccessor ? 2 + earlierFields : 1);
    this.#name(name);
    return parent.add(name);
  }

  #name(name: string): void {
    this.#names ??= new Set();
    if (this.#names.has(name)) return;
    this.#names.add(name);
    this.#size += sizeOfText(name);
  }

  #members(members: Set<unknown> | Map<unknown, unknown>, depth: number): void {
    this.#size += Size.hashTable + sizeOfTable(members.size);
    for (const [key, item] of members.entries()) {
      if (!this.#mayContinue) return;
      this.#value(key, depth);
      if (item !== key) this.#value(item, depth);
    }
  }

  #sizeOfText(text: string): number {
    if (text.length > this.#sizeMax) return text.length;
    const size = sizeOfText(text);
    return this.#hasSlices && size > Size.slice && !/[^\0-\x7f]/.test(text) ? Size.slice : size;
  }
}

/** Returns the weight of a shallow copy, with its entry in a map of copies. It shares its texts and its hidden class with the original. */
export function weightOfCopy(object: object): number {
  return SIZE_TO_WEIGHT * (Size.hashEntry + sizeWithoutParts(object));
}

function sizeWithoutParts(object: object): number {
  if (Array.isArray(object)) return Size.array + Size.pointer * object.length;
  if (ArrayBuffer.isView(object)) return Size.bytes + object.byteLength;
  return object instanceof Map || object instanceof Set
    ? sizeOfTable(object.size)
    : sizeOfObject(Object.keys(object).length);
}

function sizeOfObject(fields: number): number {
  if (fields > CLASS_FIELDS_MAX) return Size.object + sizeOfTable(fields);
  const further = fields - INLINE_FIELDS_MAX;
  return Size.object + (further > 0 ? Size.moreFields + Size.pointer * further : 0);
}

/** V8 has one string for each Latin-1 character. One wide character gives every character of its string two bytes. */
export function sizeOfText(text: string): number {
  if (text.length <= 1 && !(text.charCodeAt(0) > 0xff)) return 0;
  const isWide = text.length >= TESTED_LENGTH_MIN && /[^\0-\xff]/.test(text);
  return Size.text + (isWide ? 2 : 1) * text.length;
}

const isSmallInteger = (value: number): boolean => (value | 0) === value;
const sizeOfTable = (entries: number): number => entries && Size.hashTable + Size.hashEntry * entries;

function sizeOfBigint(value: bigint): number {
  return Size.bigint + (BigInt.asIntN(64, value) === value ? 0 : value.toString(16).length / 2);
}
