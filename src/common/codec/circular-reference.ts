import { types } from 'node:util';

/**
 * Returns whether a value contains a circular reference, visiting each object once. An encoder would detect a
 * cycle only by reaching its depth limit, after encoding everything along the cycle thousands of times.
 */
export function hasCircularReference(value: unknown): boolean {
  const visited = new Set<unknown>();
  const done = new Set<unknown>();
  const path = [{ holder: null as unknown, parts: [value] }];
  for (let step = path.at(-1); step !== undefined; step = path.at(-1)) {
    if (step.parts.length === 0) {
      done.add(step.holder);
      path.pop();
      continue;
    }
    const part = step.parts.pop();
    if (typeof part !== 'object' || part === null || done.has(part)) continue;
    // Also treat extreme depth as a cycle. Getters that return a new object each time can nest endlessly
    // without any object repeating.
    if (visited.has(part) || path.length > UNBOUNDED_DEPTH) return true;
    visited.add(part);
    path.push({ holder: part, parts: childrenOf(part) });
  }
  return false;
}

/** Nesting deeper than this is treated as circular, because encoding it would overflow any stack. */
const UNBOUNDED_DEPTH = 100_000;

/**
 * Returns the child values that an encoder would visit. An object with a `toJSON` method is treated as having
 * none, because that method chooses what is encoded, and often omits the reference that would form a cycle.
 */
function childrenOf(value: object): unknown[] {
  if (ArrayBuffer.isView(value) || typeof (value as { toJSON?: unknown }).toJSON === 'function') return [];
  if (types.isMap(value)) return [...value.keys(), ...value.values()];
  // List an array's elements with `Object.entries`, which skips the empty slots of a sparse array. There can
  // be billions of those.
  if (Array.isArray(value))
    return Object.entries(value).flatMap(([key, part]) => (/^\d+$/.test(key) ? [part] : []));
  if (types.isSet(value)) return [...value];
  return types.isNativeError(value) ? [value.cause] : Object.values(value);
}
