// Decides what a defined state machine accepts as data. The rule is part of the format, because it refuses
// commands. It accepts only what the default codec carries unchanged, so a node and a client in another
// process get equal results.

import { types } from 'node:util';
import { isFakeDatePrototype } from '../../common/codec/fake-date.ts';
import { losesMark } from '../../common/codec/value-packer.ts';
import { prepareForKey } from '../../platform/index-keys.ts';
import { fieldOf, invalidValue } from './refusals.ts';

/**
 * This limit also makes a circular value a refusal, and not a stack overflow, which only some replicas might
 * get.
 */
export const DEPTH_MAX = 100;
/** Converting a bigint to text takes more than linear time. */
const BIGINT_BITS_MAX = 4096;

/** Unlike `Object.hasOwn`, this costs nothing in a `for...in` loop. */
const isOwn = Object.prototype.hasOwnProperty;

/**
 * Returns a deep copy of plain data. The copy has no fields that are `undefined`, and U+FFFD in place of lone
 * surrogates.
 *
 * @param root - The name of the value in a refusal.
 * @throws CommandRefused if a part of the value is not data.
 */
export function copyData<Value>(value: Value, root: string): Value {
  return visit(value, root, 'defined') as Value;
}

/**
 * Like `copyData`, but calls `onLarge` once before the copy exceeds about `partsMax` parts. Each item and field is a part, and so are 256
 * characters or bytes. Counting them costs far less than a second pass over the value.
 */
export function copyWatching<Value>(
  value: Value,
  root: string,
  partsMax: number,
  onLarge: () => void,
): Value {
  watch.partsLeft = Math.min(Math.floor(partsMax), PARTS_MAX);
  watch.onLarge = onLarge;
  try {
    return copyData(value, root);
  } finally {
    endWatch();
  }
}

/** The count stays a small integer, which V8 need not box. */
const PARTS_MAX = 2 ** 30;
const watch = { partsLeft: PARTS_MAX, onLarge: null as (() => void) | null };

function countParts(count: number): void {
  watch.partsLeft -= count;
  if (watch.partsLeft >= 0) return;
  const { onLarge } = watch;
  endWatch();
  onLarge?.();
}

function endWatch(): void {
  watch.partsLeft = PARTS_MAX;
  watch.onLarge = null;
}

/** Like `copyData`, but keeps the fields that are `undefined`, because a schema can tell those from missing ones. */
export function copyForSchema<Value>(value: Value, root: string): Value {
  return visit(value, root, 'all') as Value;
}

/** The parts that a copy keeps. With `'none'`, the copy of each part is dropped at once, and the value is only checked. */
type Kept = 'all' | 'defined' | 'none';

function visit(value: unknown, root: string, keeps: Kept): unknown {
  try {
    return copy(value, 0, keeps);
  } catch (error) {
    throw error instanceof NotData ? invalidValue(fieldOf(root, error.path), error.problem) : error;
  }
}

/**
 * Like `copyData`, for a value that goes straight to `encodeRow`. It returns the value itself if that gives
 * the same bytes.
 */
export function asData<Value>(value: Value, root: string): Value {
  return isSimple(value, 0, false) ? value : copyData(value, root);
}

/** Like `asData`, for a value that a decoder has just built. Its lists and dates have no fields of their own that a copy would drop. */
export function asDecodedData<Value>(value: Value, root: string): Value {
  return isSimple(value, 0, true) ? value : copyData(value, root);
}

/** Throws what `copyData` would throw, without keeping a copy. */
export function checkData(value: unknown, root: string): void {
  visit(value, root, 'none');
}

/** Recognizes the most common data without allocating. It may return false for any value. */
function isSimple(value: unknown, depth: number, isDecoded: boolean): boolean {
  if (typeof value === 'string') return isPlainText(value);
  if (typeof value !== 'object') return typeof value === 'number' || typeof value === 'boolean';
  if (value === null) return true;
  if (depth === DEPTH_MAX) return false;
  if (Array.isArray(value)) return isDecoded && value.every((item) => isSimple(item, depth + 1, true));
  if (Object.getPrototypeOf(value) !== Object.prototype)
    return isDecoded && value instanceof Date && !Number.isNaN(value.getTime());
  for (const name in value)
    if (!isFieldName(name) || !isSimple(value[name as never], depth + 1, isDecoded)) return false;
  return true;
}

function isFieldName(name: string): boolean {
  return name !== '__proto__' && isPlainText(name);
}

/** Whether the codec carries a string unchanged. The first test saves a call. */
function isPlainText(text: string): boolean {
  return (text.charCodeAt(0) !== 0xfeff || !losesMark(text)) && text.isWellFormed();
}

/** Collects the path on its way out of the recursion, so that valid data pays nothing for it. */
class NotData {
  readonly path: (string | number)[] = [];
  readonly problem: string;
  constructor(problem: string) {
    this.problem = problem;
  }
}

function copy(value: unknown, depth: number, keeps: Kept): unknown {
  switch (typeof value) {
    case 'string':
      if (value.length > 0xff) countParts(value.length >> 8);
      if (isPlainText(value)) return value;
      if (losesMark(value)) throw new NotData('begins with a byte order mark. Remove it, or use bytes');
      return value.toWellFormed();
    case 'object':
      return value === null ? null : copyObject(value, depth, keeps);
    case 'bigint':
      if (BigInt.asIntN(BIGINT_BITS_MAX, value) === value) return value;
      throw new NotData(`has more than ${BIGINT_BITS_MAX} bits`);
    case 'function':
    case 'symbol':
      throw new NotData(`is a ${typeof value}, and not data`);
    default:
      return value;
  }
}

/**
 * Built-in types are recognized by the shape of their prototypes, so that values from another realm work too
 * (`node:vm`).
 */
function copyObject(value: object, depth: number, keeps: Kept): unknown {
  if (depth === DEPTH_MAX) throw new NotData(`is circular, or has more than ${DEPTH_MAX} levels`);
  const prototype: object | null = Object.getPrototypeOf(value);
  if (Array.isArray(value)) {
    if (Array.isArray(prototype)) return copyArray(value, depth, keeps);
  } else if (prototype === Object.prototype || prototype === null || isRoot(prototype))
    return copyFields(value as Record<string, unknown>, depth, keeps);
  else if (types.isUint8Array(value)) return copyBytes(value);
  else if (types.isDate(value) && isDatePrototype(prototype)) {
    if (Number.isNaN(value.getTime())) throw new NotData('is an invalid date');
    return new Date(value.getTime());
  }
  throw new NotData('is an instance of a class. Use a plain object, an array, a Date or bytes');
}

function copyBytes(bytes: Uint8Array): Uint8Array {
  countParts(bytes.length >>> 8);
  return Buffer.isBuffer(bytes) ? Buffer.from(new Uint8Array(bytes).buffer) : new Uint8Array(bytes);
}

/** The fake timers of a test runner replace `Date` with a subclass. */
function isDatePrototype(prototype: object): boolean {
  return (
    prototype === Date.prototype || isRoot(Object.getPrototypeOf(prototype)) || isFakeDatePrototype(prototype)
  );
}

function isRoot(prototype: object): boolean {
  return Object.getPrototypeOf(prototype) === null;
}

function copyArray(items: readonly unknown[], depth: number, keeps: Kept): unknown[] {
  countParts(items.length);
  // An array that grows has room to spare. A sparse one, which may have any length, gets room only up to its first hole.
  let room = 0;
  while (keeps !== 'none' && room < items.length && room in items) room += 1;
  const copied = new Array<unknown>(room);
  let at = 0;
  try {
    for (; at < items.length; at += 1) {
      const item = items[at];
      if (item === undefined && !(at in items)) throw new NotData('is a hole in an array');
      const part = copy(item, depth + 1, keeps);
      if (keeps !== 'none') copied[at] = part;
    }
  } catch (error) {
    if (error instanceof NotData) error.path.unshift(at);
    throw error;
  }
  return copied;
}

function copyFields(fields: Readonly<Record<string, unknown>>, depth: number, keeps: Kept): object {
  const copied: Record<string, unknown> = {};
  let name = '';
  let takesAnyKey = false;
  try {
    // V8 reads the fields in a `for...in` loop by position, which is faster than by name.
    for (name in fields) {
      if (!isOwn.call(fields, name)) continue;
      const field = fields[name];
      if (field === undefined && keeps !== 'all') continue;
      if (!isFieldName(name)) throw new NotData('is not allowed as the name of a field');
      countParts(1 + (name.length >> 8));
      const part = copy(field, depth + 1, keeps);
      if (keeps === 'none') continue;
      if (!takesAnyKey) takesAnyKey = prepareForKey(copied, name);
      copied[name] = part;
    }
  } catch (error) {
    if (error instanceof NotData) error.path.unshift(name);
    throw error;
  }
  return copied;
}
