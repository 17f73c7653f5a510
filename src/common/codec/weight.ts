// A value's *weight* is an upper bound, in bytes, of the memory that it takes once it is decoded. It is a sum of fixed weights, and
// models nothing of V8. test/common/codec/weight.long.test.ts compares it with the real heap.
import { Extension } from './extensions.ts';
import { PackedReader } from './packed-check.ts';

export const Weight = {
  /** Also a date, a set or a regular expression. Each may be a hash table. */
  object: 224,
  /** Each field may need a hidden class of its own. */
  field: 176,
  array: 96,
  item: 8,
  /** A number may be boxed, or a bigint. A boolean or null weighs as much, so that every array leaves room for its copies. */
  scalar: 24,
  text: 32,
  /** One wide character gives every character of its string two bytes. */
  character: 2,
  /** Beside the bytes themselves. */
  bytes: 448,
  /** An error has a stack trace. */
  error: 2048,
  /** The place of a member in a set, beside `item`. */
  member: 88,
} as const;

/** No encoded byte weighs more than this, so most requests need not be weighed. */
export const WEIGHT_PER_BYTE_MAX = 768;

/**
 * Returns the weight of a value in the default encoding, without decoding it. Malformed bytes weigh as much as their readable
 * beginning, because a decoder builds that before it fails.
 */
export function weightOfEncoded(bytes: Uint8Array): number {
  const scale = new Scale(bytes);
  try {
    scale.readAll();
  } catch {
    // The decoder reports what is wrong.
  }
  return scale.weight;
}

/**
 * Returns the weight of plain data, or a figure above `stopAt` once it has passed that. It is at most the weight of the encoded data,
 * because it counts a text's characters and no field that is `undefined`.
 * It is NaN for a value that is circular, or otherwise deeper than a definition's data may be.
 */
export function weightOfData(value: unknown, stopAt: number = Number.POSITIVE_INFINITY, depth = 0): number {
  let weight = weightWithoutParts(value);
  if (typeof value !== 'object' || value === null) return weight;
  if (depth > DATA_DEPTH_MAX) return Number.NaN;
  if (Array.isArray(value))
    for (let at = 0; at < value.length && weight <= stopAt; at += 1)
      weight += Weight.item + weightOfData(value[at], stopAt - weight, depth + 1);
  else if (isPlain(value))
    for (const key in value) {
      if (!(weight <= stopAt)) break;
      weight += weightOfField(key, value[key as never], stopAt - weight, depth + 1);
    }
  return weight;
}

/** Leaves out the items of an array, and the fields of an object. */
export function weightWithoutParts(value: unknown): number {
  if (typeof value === 'string') return weightOfText(value.length);
  if (typeof value !== 'object' || value === null) return Weight.scalar;
  if (Array.isArray(value)) return Weight.array;
  return ArrayBuffer.isView(value) ? Weight.bytes + value.byteLength : Weight.object;
}

export const DATA_DEPTH_MAX = 100;
const AGGREGATE = Buffer.from('\xaeAggregateError', 'latin1');

/** The prototype may be that of another realm. */
function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

function weightOfField(key: string, field: unknown, stopAt: number, depth: number): number {
  return field === undefined
    ? 0
    : Weight.field + weightOfText(key.length) + weightOfData(field, stopAt, depth);
}

const weightOfText = (length: number): number => Weight.text + Weight.character * length;

class Scale extends PackedReader {
  weight = 0;
  /** Whether the array that is about to be read holds the members of a set. */
  #isSet = false;

  protected override array(length: number, depth: number): void {
    this.weight += Weight.array + length * (this.#isSet ? Weight.item + Weight.member : Weight.item);
    this.#isSet = false;
    super.array(length, depth);
  }

  protected override object(size: number, depth: number): void {
    this.weight += Weight.object + size * Weight.field;
    super.object(size, depth);
  }

  protected override text(length: number): void {
    super.text(length);
    this.weight += weightOfText(length);
  }

  protected override binary(length: number): void {
    super.binary(length);
    this.weight += Weight.bytes + length;
  }

  protected override scalar(length: number): void {
    super.scalar(length);
    this.weight += Weight.scalar + length;
  }

  protected override extension(type: number, length: number, depth: number): void {
    const start = this.at + length;
    if (start > this.bytes.length) throw new RangeError('the encoded value is truncated');
    this.#isSet = type === Extension.set;
    if (type === Extension.undefined) this.weight += Weight.scalar;
    else if (type === Extension.binary) this.weight += Weight.bytes + length;
    // A large bigint is built from its hexadecimal digits.
    else this.weight += (type === Extension.error ? Weight.error : Weight.object) + 4 * length;
    super.extension(type, length, depth);
    // The constructor of that class makes a list of the characters of the message.
    const name = type === Extension.error && this.bytes.subarray(start + 1, start + 1 + AGGREGATE.length);
    if (name && AGGREGATE.equals(name)) this.weight += Weight.scalar * (this.at - start);
  }
}
