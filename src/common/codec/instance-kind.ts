import { types } from 'node:util';

/** How the default codec encodes an instance. `opaque` means that part of its data would be lost. */
type InstanceKind = 'json' | 'fields' | 'date' | 'set' | 'regexp' | 'error' | 'opaque';

/**
 * Classifies an object that is not a plain object, an array or built-in binary data. Every kind but `opaque`
 * is encoded as msgpackr encodes it, so that `apply` receives what it did in Kontiki's first release.
 *
 * @param type - The name of the object's constructor. Built-in types are recognized by name, so that values
 *   from another realm also work (`node:vm`, and test runners that use it).
 */
export function instanceKind(value: object, type: string): InstanceKind {
  if (isThenable(value)) return 'opaque';
  const kind = kindWithoutJson(value);
  if (kind !== 'fields' && BUILT_IN_TYPES.includes(type)) return kind;
  return hasCustomJson(value) ? 'json' : kind;
}

/** Classifies an object without regard to its `toJSON` method. */
export function kindWithoutJson(value: object): Exclude<InstanceKind, 'json'> {
  const keys = Object.keys(value);
  const hasFields = keys.length > 0;
  if (types.isDate(value)) return hasFields ? 'opaque' : 'date';
  if (types.isSet(value)) return hasFields ? 'opaque' : 'set';
  if (types.isRegExp(value)) return hasFields || value.lastIndex !== 0 ? 'opaque' : 'regexp';
  if (types.isNativeError(value) || value instanceof Error)
    return isSimpleError(value, keys) ? 'error' : 'opaque';
  if (HAS_INTERNAL_DATA.some((test) => test(value))) return 'opaque';
  // Platform classes such as `URLSearchParams`, `Blob` and iterators have a string tag, and keep all their data
  // out of their fields. An instance without a tag may have no fields at all, as in `class Reset {}`.
  return !hasFields && Symbol.toStringTag in value ? 'opaque' : 'fields';
}

/** Returns whether a prototype, whose constructor is named `type`, belongs to a built-in type of any realm. */
export function isBuiltIn(prototype: object, type: string): boolean {
  return type === 'Object' ? Object.getPrototypeOf(prototype) === null : BUILT_IN_TYPES.includes(type);
}

/** Returns a prototype and those that it inherits from, up to the first of a built-in type. */
export function classesOf(prototype: object | null): object[] {
  if (prototype === null || isBuiltIn(prototype, nameOf(prototype))) return [];
  return [prototype, ...classesOf(Object.getPrototypeOf(prototype))];
}

export function nameOf(prototype: object): string {
  return String(prototype.constructor?.name ?? '');
}

export function isThenable(value: object): boolean {
  return typeof (value as { then?: unknown }).then === 'function';
}

function hasCustomJson(value: object): boolean {
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON !== 'function' || value.constructor === Object) return false;
  return toJSON !== Date.prototype.toJSON && toJSON !== Buffer.prototype.toJSON;
}

/** Returns whether an error consists of a name, a message and a cause, which is all that is encoded. */
function isSimpleError(error: Error, keys: readonly string[]): boolean {
  const { name, message } = error;
  if (typeof name !== 'string' || typeof message !== 'string') return false;
  // The decoder looks the name up in an object of constructors, and calls whatever it finds there.
  if (name in Object.prototype || name === 'AggregateError') return false;
  // `AggregateError` and `SuppressedError` hold other errors in properties that are not enumerable.
  if (Object.hasOwn(error, 'errors') || Object.hasOwn(error, 'suppressed')) return false;
  return keys.every((key) => ERROR_FIELDS.includes(key));
}

const ERROR_FIELDS = ['name', 'message', 'cause', 'stack'];
const BUILT_IN_TYPES = [
  'Array',
  'Date',
  'Set',
  'Map',
  'RegExp',
  'Error',
  'EvalError',
  'RangeError',
  'ReferenceError',
  'SyntaxError',
  'TypeError',
  'URIError',
];
/** Tests for objects whose data is not in their fields, even if a subclass adds some. */
const HAS_INTERNAL_DATA: readonly ((value: object) => boolean)[] = [
  types.isMap,
  types.isWeakMap,
  types.isWeakSet,
  types.isBoxedPrimitive,
  types.isAnyArrayBuffer,
  ArrayBuffer.isView,
  // A proxy passes `instanceof`, but hides the internal data of its target.
  (value) => [Date, Set, Map, RegExp].some((type) => value instanceof type),
];
