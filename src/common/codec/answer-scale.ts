// Weighs what a call reads: the rows of a list, and the answer to a query. A request's weight (weight.ts) must hold for any bytes that
// a caller sends, so it overstates ordinary rows about nine times. This weight follows how V8 lays values out instead.
//
// The limit is a quarter of the heap, which gives two bounds. A weight is at most 2.5 times the real size, so that no list under a
// tenth of the heap is refused. And a list with its copy takes at most 1.75 times its weight, so that both fit beside a full state.
// test/common/codec/answer-scale.long.test.ts checks them on the real heap.
import { types } from 'node:util';
import { isIndex } from '../../platform/index-keys.ts';
import { DATA_DEPTH_MAX } from './weight.ts';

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

const INLINE_FIELDS_MAX = 4;
/** V8 turns an object into a hash table when it is assigned more fields than this. */
const CLASS_FIELDS_MAX = 19;
/** Shorter texts count as Latin-1, and as no slices, because the test would cost more than the rest of their weighing. */
const TESTED_LENGTH_MIN = 20;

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
  readonly #depthMax: number;
  #size = 0;
  readonly #emptyClass = new HiddenClass();
  #names: Set<string> | undefined;
  #hasSlices = false;

  /**
   * @param weightMax - The scale stops reading a value once the sum has passed this.
   * @param depthMax - A deeper value counts as circular.
   */
  constructor(weightMax: number, depthMax = DATA_DEPTH_MAX) {
    this.#sizeMax = weightMax / SIZE_TO_WEIGHT;
    this.#depthMax = depthMax;
  }

  /** The weight is NaN after a value that is circular, or otherwise deeper than `depthMax`. */
  get weight(): number {
    return Math.ceil(SIZE_TO_WEIGHT * this.#size);
  }

  get isOver(): boolean {
    return this.#size > this.#sizeMax;
  }

  /** @param hasSlices - Whether the value's ASCII texts refer to a string that is in memory anyway. */
  add(value: unknown, hasSlices = false): this {
    this.#hasSlices = hasSlices;
    this.#size += Size.pointer;
    this.#value(value, 0);
    return this;
  }

  get #mayContinue(): boolean {
    return this.#size <= this.#sizeMax;
  }

  #value(value: unknown, depth: number): void {
    if (typeof value === 'string') this.#size += this.#sizeOfText(value);
    else if (typeof value === 'bigint') this.#size += sizeOfBigint(value);
    else if (typeof value === 'object' && value !== null) this.#object(value, depth + 1);
  }

  #object(value: object, depth: number): void {
    if (depth > this.#depthMax) this.#size = Number.NaN;
    else if (Array.isArray(value)) this.#items(value, depth);
    else if (Object.getPrototypeOf(value) === Object.prototype) this.#fields(value, depth);
    else if (ArrayBuffer.isView(value)) this.#size += Size.bytes + value.byteLength;
    else if (types.isSet(value) || types.isMap(value)) this.#members(value, depth);
    else if (types.isNativeError(value)) this.#error(value, depth);
    // The fields of such an instance need not be its data.
    else if ('toJSON' in value) this.#size += Size.date;
    else this.#fields(value, depth);
  }

  #items(items: readonly unknown[], depth: number): void {
    this.#size += Size.array + Size.pointer * items.length;
    for (let at = 0; at < items.length && this.#mayContinue; at += 1)
      this.#part(items[at], depth, 0, Size.numberItem);
  }

  #fields(fields: object, depth: number): void {
    let known = this.#emptyClass;
    let count = 0;
    let indexes = 0;
    let classesSize = 0;
    for (const name in fields) {
      const next = known.after(name);
      if (next !== undefined) known = next;
      else if (isIndex(name)) indexes += 1;
      else {
        this.#name(name);
        if (count - indexes < CLASS_FIELDS_MAX) {
          classesSize += Size.hiddenClass + Size.descriptor * (known.hasSuccessor ? 2 + count - indexes : 1);
          known = known.add(name);
        }
      }
      count += 1;
      this.#part(fields[name as never], depth, Size.integerField, Size.boxedNumber);
      if (!this.#mayContinue) return;
    }
    // Fields whose keys are indexes lie in a hash table of their own (index-keys.ts).
    this.#size += sizeOfObject(count - indexes) + sizeOfTable(indexes);
    if (count - indexes <= CLASS_FIELDS_MAX) this.#size += classesSize;
  }

  /** The message, the stack and the cause of an error are not enumerable. */
  #error(error: Error, depth: number): void {
    const names = Object.getOwnPropertyNames(error);
    this.#size += sizeOfObject(names.length);
    for (const name of names) this.#value(error[name as never], depth);
  }

  #part(part: unknown, depth: number, integerSize: number, fractionSize: number): void {
    if (typeof part === 'number') this.#size += (part | 0) === part ? integerSize : fractionSize;
    else this.#value(part, depth);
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
    const isSlice = this.#hasSlices && text.length >= TESTED_LENGTH_MIN && !/[^\0-\x7f]/.test(text);
    return isSlice ? Size.slice : sizeOfText(text);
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

const sizeOfTable = (entries: number): number => entries && Size.hashTable + Size.hashEntry * entries;

function sizeOfBigint(value: bigint): number {
  return Size.bigint + (BigInt.asIntN(64, value) === value ? 0 : value.toString(16).length / 2);
}
