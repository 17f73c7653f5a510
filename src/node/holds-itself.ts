import { types } from 'node:util';

/**
 * Whether a value, or any part of it, is a part of itself. It looks at each object once. Whoever packs such a value finds out
 * only by how deep it goes, and has packed all that lies on the way thousands of times by then.
 */
export function holdsItself(value: unknown): boolean {
  const begun = new Set<unknown>();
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
    // Getters can make new objects without end.
    if (begun.has(part) || path.length > ENDLESS_DEPTH) return true;
    begun.add(part);
    path.push({ holder: part, parts: partsOf(part) });
  }
  return false;
}

/** No stack would do for packing it. */
const ENDLESS_DEPTH = 100_000;

/** Those that would be packed. Who has a `toJSON` chooses them itself, often to leave out the way back. */
function partsOf(value: object): unknown[] {
  if (ArrayBuffer.isView(value) || typeof (value as { toJSON?: unknown }).toJSON === 'function') return [];
  if (types.isMap(value)) return [...value.keys(), ...value.values()];
  // Without its holes, which may be billions.
  if (Array.isArray(value))
    return Object.entries(value).flatMap(([key, part]) => (/^\d+$/.test(key) ? [part] : []));
  if (types.isSet(value)) return [...value];
  return types.isNativeError(value) ? [value.cause] : Object.values(value);
}
