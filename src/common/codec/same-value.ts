import { isDeepStrictEqual } from 'node:util';
import { objectOf } from '../../platform/index-keys.ts';
import type { CommandCodec } from './command-codec.ts';
import { hiddenInValue } from './hidden-data.ts';

/**
 * Whether two values that a codec has decoded are equal, whatever the order of their fields.
 *
 * `isDeepStrictEqual` cannot see private fields or internal slots, so it takes any two `Temporal` values of one class as equal.
 * Only the codec knows the content of such an instance, so values that hold one must also be encoded to the same bytes.
 */
export function isSameValue<Value>(codec: CommandCodec<Value>, one: Value, other: Value): boolean {
  if (!isDeepStrictEqual(one, other)) return false;
  // The first result is copied, because a codec may reuse its buffer.
  return (
    !hasHiddenData(one) || Buffer.from(codec.encode(one)).equals(codec.encode(inOrderOf(one, other) as Value))
  );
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

function hasHiddenData(value: unknown): boolean {
  // The loop also visits the parts that it adds, each once.
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part) || part instanceof Date)
      continue;
    const isCollection = Array.isArray(part) || part instanceof Map || part instanceof Set;
    if (!isCollection && hidesData(part)) return true;
    for (const inner of isCollection ? part : Object.values(part)) parts.add(inner);
  }
  return false;
}

function hidesData(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (prototype === null || prototype === Object.prototype) return false;
  return Object.keys(object).length === 0 || hiddenInValue(object, prototype) !== null;
}
