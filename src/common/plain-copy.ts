import { isDeepStrictEqual, types } from 'node:util';
import { shallowCopyOf } from '../platform/index-keys.ts';

/** An immutable state shares most of its parts with its predecessor, so each part is checked only once. */
const deeplyFrozen = new WeakSet<object>();
/** The copies of arrays that have fields beside their items. */
const withFields = new WeakSet<object>();
/** A part that is nested more deeply is copied, and so is a cycle. The check therefore needs little stack. */
const FROZEN_DEPTH_MAX = 200;
const SHORT_LENGTH = 8;

/**
 * Returns a deep copy of plain objects, arrays, maps, sets, dates and bytes. It keeps cycles and shared parts. Any other object,
 * such as an instance of a class, is not copied, because only its class knows how to do that. Neither is a part that is deeply
 * frozen, because no caller can change it. It throws only what `onCopy` throws.
 *
 * @param onCopy - Gets each shallow copy, or the original of a map or a set.
 */
export function copyPlain<Value>(value: Value, onCopy?: (object: object) => void): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (deeplyFrozen.has(value)) return value;
  const copies = new Map<object, object>();
  const changeable = new Set<object>();
  const copyOf = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    const known = copies.get(part);
    const copy = known ?? readableCopy(part, changeable);
    if (copy === known || copy === part) return copy;
    copies.set(part, copy);
    onCopy?.(copy instanceof Map || copy instanceof Set ? part : copy);
    return copy;
  };
  const root = copyOf(value);
  // The loop also visits the copies that it adds, so a deep value needs no stack.
  for (const [original, copy] of copies) fill(copy, original, copyOf);
  return root as Value;
}

/** A getter or a revoked proxy can throw. That must concern only a caller that reads it, and not stop the replica. */
function readableCopy(value: object, changeable: Set<object>): object {
  try {
    return Object.isFrozen(value) && isShared(value, changeable, 0) ? value : shallowCopy(value);
  } catch {
    return value;
  }
}

/**
 * Whether a value and all of its parts are frozen, or would not be copied anyway. Freezing protects the content of no map, set, date
 * or bytes, nor what a getter returns.
 *
 * @param changeable - The frozen objects for which this has been false, so that none is checked again.
 */
function isShared(value: unknown, changeable: Set<object>, depth: number): boolean {
  if (typeof value !== 'object' || value === null || deeplyFrozen.has(value)) return true;
  if (types.isProxy(value)) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  const name = prototype === null ? 'Object' : ownClassOf(prototype);
  if (name !== 'Object' && name !== 'Array') return !hasContent(value);
  if (depth > FROZEN_DEPTH_MAX || !Object.isFrozen(value) || changeable.has(value)) return false;
  const isDeeplyFrozen = Object.getOwnPropertyNames(value).every((key) => {
    const field = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
    return field.get === undefined && isShared(field.value, changeable, depth + 1);
  });
  (isDeeplyFrozen ? deeplyFrozen : changeable).add(value);
  return isDeeplyFrozen;
}

function hasContent(value: object): boolean {
  return types.isMap(value) || types.isSet(value) || types.isDate(value) || types.isTypedArray(value);
}

/** Returns the object itself if it is not plain. The copy of a map or a set is still empty. */
function shallowCopy(value: object): object {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null) return Object.setPrototypeOf(shallowCopyOf(value), null);
  switch (ownClassOf(prototype)) {
    case 'Object':
      return shallowCopyOf(value);
    case 'Array':
      return Array.isArray(value) ? arrayCopy(value) : value;
    case 'Map':
      return types.isMap(value) ? new Map() : value;
    case 'Set':
      return types.isSet(value) ? new Set() : value;
    case 'Date':
      return types.isDate(value) ? new Date(value.getTime()) : value;
    case 'Buffer':
      return types.isUint8Array(value) ? unpooledCopy(value) : value;
    default:
      return types.isTypedArray(value) ? value.slice() : value;
  }
}

/** Keeps the array's own fields, such as the `groups` of a match. */
function arrayCopy(items: readonly unknown[]): unknown[] {
  const copy = items.slice();
  // Fields come after the indexes. The comparison finds them without listing every index, but has a higher fixed cost.
  const hasFields =
    items.length < SHORT_LENGTH
      ? !Object.hasOwn(copy, Object.keys(items).at(-1) ?? 'length')
      : !isDeepStrictEqual(copy, items);
  if (!hasFields) return copy;
  withFields.add(copy);
  return Object.assign(copy, items);
}

/** A small buffer from Node's pool would keep the whole pool alive for as long as the caller keeps it. */
function unpooledCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** The prototypes of big.js and of iterators have no constructor of their own, and only inherit that of plain objects. */
function ownClassOf(prototype: object): string | undefined {
  return Object.hasOwn(prototype, 'constructor') ? prototype.constructor?.name : undefined;
}

function fill(copy: object, original: object, copyOf: (part: unknown) => unknown): void {
  if (copy instanceof Map)
    for (const [key, item] of original as Map<unknown, unknown>) copy.set(copyOf(key), copyOf(item));
  else if (copy instanceof Set) for (const item of original as Set<unknown>) copy.add(copyOf(item));
  else if (!ArrayBuffer.isView(copy)) replaceParts(copy as Record<string | number, unknown>, copyOf);
}

function replaceParts(copy: Record<string | number, unknown>, copyOf: (part: unknown) => unknown): void {
  for (const name of Array.isArray(copy) && !withFields.has(copy) ? copy.keys() : Object.keys(copy))
    if (typeof copy[name] === 'object') copy[name] = copyOf(copy[name]);
}
