import { isDeepStrictEqual, types } from 'node:util';
import { objectOf } from '../../platform/index-keys.ts';
import type { CommandCodec } from './command-codec.ts';
import { hiddenInValue, privateFieldOf } from './hidden-data.ts';

/**
 * Whether two values that a codec has decoded are equal, whatever the order of their fields.
 *
 * `isDeepStrictEqual` cannot see private fields or internal slots, so it takes any two `Temporal` values of one class as equal.
 * Only the codec knows the content of such an instance, so values that hold one must also be encoded to the same bytes.
 */
export function isSameValue<Value>(codec: CommandCodec<Value>, one: Value, other: Value): boolean {
  if (!isDeepStrictEqual(one, other)) return false;
  const hidden = hiddenPartsOf(one);
  if (hidden.length === 0) return true;
  const reordered = inOrderOf(one, other) as Value;
  // The first result is copied, because a codec may reuse its buffer.
  const bytes = Buffer.from(codec.encode(one));
  if (bytes.equals(codec.encode(one))) return bytes.equals(codec.encode(reordered));
  // A codec that encrypts never repeats its bytes, so only `toJSON` can show a difference.
  const jsonOf = (part: object): unknown => Object(part).toJSON?.();
  return isDeepStrictEqual(hidden.map(jsonOf), hiddenPartsOf(reordered).map(jsonOf));
}

/** Returns `other` with the fields of its plain objects in the order of `model`, which is deeply equal to it. */
function inOrderOf(model: unknown, other: unknown): unknown {
  if (Array.isArray(model)) return model.map((item, at) => inOrderOf(item, Object(other)[at]));
  if (typeof model !== 'object' || model === null || Object.getPrototypeOf(model) !== Object.prototype)
    return other;
  return objectOf(
    Object.entries(model).map(([name, field]) => [name, inOrderOf(field, Object(other)[name])]),
  );
}

/** Returns the instances in a value whose content `isDeepStrictEqual` cannot see. */
function hiddenPartsOf(value: unknown): object[] {
  const hidden: object[] = [];
  // The loop also visits the parts that it adds, each once.
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part !== 'object' || part === null || IS_FULLY_COMPARED.some((is) => is(part))) continue;
    if (hidesData(part)) hidden.push(part);
    for (const inner of innerValuesOf(part)) parts.add(inner);
  }
  return hidden;
}

const IS_FULLY_COMPARED = [ArrayBuffer.isView, types.isAnyArrayBuffer, types.isDate, types.isRegExp];

function innerValuesOf(object: object): Iterable<unknown> {
  if (Array.isArray(object) || object instanceof Map || object instanceof Set) return object;
  return object instanceof Error
    ? [...Object.values(object), object.cause, Object(object).errors]
    : Object.values(object);
}

function hidesData(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (prototype === null || prototype === Object.prototype) return false;
  // A codec may encode the stack of an error, which differs between two attempts.
  if ([Array, Map, Set, Error].some((type) => object instanceof type))
    return privateFieldOf(prototype) !== null;
  return Object.keys(object).length === 0 || hiddenInValue(object, prototype) !== null;
}
