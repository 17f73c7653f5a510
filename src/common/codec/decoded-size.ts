import { isAscii, isUtf8 } from 'node:buffer';
import { ObjectLayouts } from './object-layouts.ts';
import { isArrayTag, PackedReader } from './packed-check.ts';

/**
 * No encoded byte takes more of the heap than this. Most take under 60, but V8 gives an object with the keys 1,023 and 2,500
 * room for over 3,700 numbered fields.
 */
export const EXPANSION_MAX = 4096;

export interface DecodedSize {
  /** The heap that the decoded value takes, in bytes. The contents of buffers lie outside the heap, and do not count. */
  readonly bytes: number;
  /** The part of `bytes` that is the empty room in objects whose keys are numbers. Only that can make a small value very large. */
  readonly sparseBytes: number;
  readonly longestArray: number;
}

/**
 * Estimates the heap that the default codec needs for these bytes, without decoding them. The estimate follows V8's layout of
 * objects on a 64-bit machine. It errs upwards, and by little for ordinary data (test/common/codec/decoded-size.long.test.ts).
 *
 * @param stopAt - The walk ends early once the estimate has passed this size.
 * @throws RangeError if the codec would refuse the bytes as untrusted input.
 */
export function decodedSize(bytes: Uint8Array, stopAt: number = Number.POSITIVE_INFINITY): DecodedSize {
  const estimate = new Estimate(bytes, stopAt);
  try {
    estimate.readAll();
  } catch (thrown) {
    if (thrown !== ENOUGH) throw thrown;
  }
  return estimate.size;
}

const ENOUGH = Symbol('the estimate has passed its bound');

/** The sizes of V8's objects, in bytes. */
const Size = {
  slot: 8,
  array: 32,
  /** The header of the slots of an array that is not empty. */
  items: 16,
  boxedNumber: 16,
  bigint: 24,
  string: 16,
  /** msgpackr returns a longer string as a slice, which is an object beside its text. */
  slice: 32,
  binary: 216,
  date: 112,
  set: 200,
  /** A set's table doubles when it is full, and both tables exist for a moment. */
  setMember: 60,
  regExp: 160,
  /** An error has a stack trace. */
  error: 1024,
} as const;
const SLICE_LENGTH_MIN = 13;
/** Below this length, a loop is faster than a call into Node.js. */
const LOOP_LENGTH_MAX = 64;
/** A constructor may iterate over its argument, or convert it to text. Each of its encoded bytes then takes at most this much. */
const CONVERSION = 32;

const Extension = {
  bigint: 0x42,
  error: 0x65,
  set: 0x73,
  typedArray: 0x74,
  regExp: 0x78,
  date: 0xff,
} as const;
/** The parts of an error begin with an array of three and a short name. */
const ERROR_PARTS = 0x93;
const AGGREGATE_ERROR = Buffer.from('\xaeAggregateError', 'latin1');

class Estimate extends PackedReader {
  readonly #stopAt: number;
  readonly #layouts: ObjectLayouts = new ObjectLayouts();
  #total = 0;
  /** V8 copies an array of integers when it gets its first fraction. */
  #longestArray = 0;
  #hasFractions = false;
  /** The length of the array, or the start of the text, that was read last. */
  #lastLength = 0;
  #textStart = 0;
  #isKey = false;

  constructor(bytes: Uint8Array, stopAt: number) {
    super(bytes);
    this.#stopAt = stopAt;
  }

  get size(): DecodedSize {
    const copy = this.#hasFractions ? Size.slot * this.#longestArray : 0;
    return {
      bytes: this.#total + copy,
      sparseBytes: this.#layouts.sparseBytes,
      longestArray: this.#longestArray,
    };
  }

  protected override array(length: number, depth: number): void {
    this.#add(Size.array + (length === 0 ? 0 : Size.items + Size.slot * length));
    this.#longestArray = Math.max(this.#longestArray, length);
    super.array(length, depth);
    this.#lastLength = length;
  }

  protected override object(size: number, depth: number): void {
    const layout = this.#layouts.begin(depth);
    for (let left = size; left > 0; left -= 1) {
      const start = this.at;
      this.#isKey = isTextTag(this.bytes[start] ?? 0);
      if (this.#isKey) {
        this.value(depth + 1);
        this.#add(layout.addKey(this.bytes, this.#textStart, this.at));
      } else {
        this.value(depth + 1);
        this.#add(layout.addConvertedKey() + CONVERSION * (this.at - start));
      }
      this.value(depth + 1);
    }
    this.#add(layout.end());
  }

  protected override text(length: number): void {
    this.#textStart = this.at;
    this.skip(length);
    // V8 stores each name of a field only once, and has all strings of one byte already.
    if (!this.#isKey && length > 1)
      this.#add(
        Size.string + (length < SLICE_LENGTH_MIN ? 0 : Size.slice) + aligned(this.#textBytes(length)),
      );
    this.#isKey = false;
  }

  protected override binary(length: number): void {
    this.skip(length);
    this.#add(Size.binary + Math.min(length, LOOP_LENGTH_MAX));
  }

  protected override number(tag: number, length: number): void {
    const isFloat = tag <= 0xcb;
    // Only an integer of 32 bits with a sign fits into a slot.
    const isLarge = tag === 0xce && (this.bytes[this.at] ?? 0) >= 0x80;
    this.skip(length);
    this.#hasFractions ||= isFloat || isLarge;
    if (isFloat || isLarge) this.#add(Size.boxedNumber);
    else if (length === 8) this.#add(Size.bigint);
  }

  protected override extension(type: number, length: number, depth: number): void {
    if (type === Extension.typedArray) {
      this.binary(length);
      return;
    }
    const start = this.at + length;
    super.extension(type, length, depth);
    const converted = CONVERSION * (this.at - start);
    if (type === Extension.date) this.#add(Size.date);
    // msgpackr builds a bigint by joining its halves.
    else if (type === Extension.bigint) this.#add(Size.bigint + 3 * length);
    else if (type === Extension.regExp) this.#add(Size.regExp + converted);
    else if (type === Extension.error) this.#add(Size.error + (this.#isPlainError(start) ? 0 : converted));
    else if (type === Extension.set)
      this.#add(
        Size.set + (isArrayTag(this.bytes[start] ?? 0) ? Size.setMember * this.#lastLength : converted),
      );
  }

  /** Whether an error's name and message are texts that its constructor keeps as they are. */
  #isPlainError(start: number): boolean {
    const { bytes } = this;
    const nameLength = (bytes[start + 1] ?? 0) - 0xa0;
    if (bytes[start] !== ERROR_PARTS || nameLength < 0 || nameLength > 0x1f) return false;
    const message = start + 2 + nameLength;
    return isTextTag(bytes[message] ?? 0) && AGGREGATE_ERROR.compare(bytes, start + 1, message) !== 0;
  }

  /** Unless the text that was just read is ASCII, V8 may need two bytes for each of its code units. */
  #textBytes(length: number): number {
    const { bytes, at: end } = this;
    if (length > LOOP_LENGTH_MAX) {
      const text = bytes.subarray(end - length, end);
      if (isAscii(text)) return length;
      return 2 * (isUtf8(text) ? codeUnitsOf(text) : length);
    }
    let bits = 0;
    for (let at = end - length; at < end; at += 1) bits |= bytes[at] as number;
    return bits < 0x80 ? length : 2 * length;
  }

  #add(bytes: number): void {
    this.#total += bytes;
    if (this.#total > this.#stopAt) throw ENOUGH;
  }
}

function isTextTag(tag: number): boolean {
  return (tag >= 0xa0 && tag < 0xc0) || (tag >= 0xd9 && tag <= 0xdb);
}

function aligned(bytes: number): number {
  return Size.slot * Math.ceil(bytes / Size.slot);
}

/** Counts the UTF-16 code units of valid UTF-8. */
function codeUnitsOf(text: Uint8Array): number {
  let units = 0;
  for (let at = 0; at < text.length; at += 1) {
    const byte = text[at] as number;
    if (byte < 0x80 || byte >= 0xc0) units += byte >= 0xf0 ? 2 : 1;
  }
  return units;
}
