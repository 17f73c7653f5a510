/**
 * The encoding of an item of `encodeItems`, version 1. Each value begins with one of these bytes. A *size* is
 * an unsigned integer in groups of seven bits, the lowest first, and a set top bit means that another group
 * follows.
 *
 * The default codec cannot serve here. It keeps the format of msgpackr, so it
 * replaces unpaired surrogates, and refuses the key `__proto__` and some byte order marks. `apply` can create
 * all of those. V8's serializer writes different bytes for equal values.
 */
export const Tag = {
  undefined: 0,
  null: 1,
  false: 2,
  true: 3,
  /** An integer from 0 to 2^31 - 1, as a size. */
  count: 4,
  /** Any other number, as a big-endian double. */
  double: 5,
  /** A string of decimal digits, with a sign if it is negative. */
  bigint: 6,
  /** The size in bytes, and UTF-8. */
  string: 7,
  /** A string with an unpaired surrogate: the size in bytes, and UTF-16LE. */
  utf16: 8,
  /** The number of values, and the values. */
  array: 9,
  set: 10,
  /** The number of entries, and each key and value. */
  map: 11,
  object: 12,
  objectWithoutPrototype: 13,
  /** The number of milliseconds, as a value. */
  date: 14,
  /** Like an array of the source, the flags and `lastIndex`. */
  regExp: 15,
  /** Like an array of the name of the class, the name, the message, and the cause if there is one. */
  error: 16,
  /** A position in `BINARY_TYPES` (1 byte), the size in bytes, and the bytes. */
  binary: 17,
} as const;

export const COUNT_MAX = 2 ** 31 - 1;

/** The positions are stored, so a new type goes at the end. */
export const BINARY_TYPES = [
  Buffer,
  ArrayBuffer,
  DataView,
  Uint8Array,
  Uint8ClampedArray,
  Int8Array,
  Uint16Array,
  Int16Array,
  Uint32Array,
  Int32Array,
  Float32Array,
  Float64Array,
  BigUint64Array,
  BigInt64Array,
] as const;

export const ERROR_TYPES = [
  Error,
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
] as const;

/**
 * A command can have 1,000 levels, and the state may wrap it in more. Both directions recurse, so there must
 * be a limit.
 */
export const ITEM_DEPTH_MAX = 1200;
