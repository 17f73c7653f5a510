/**
 * Destructively mutates every mutable part of a value, as a careless caller might. This exposes a state
 * machine that still holds a reference to any part of the value.
 *
 * @param undo - Receives functions that restore the value. Call them in reverse order.
 */
export function scramble(value: unknown, undo: (() => void)[], seen = new Set<object>()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  if (value instanceof Map) {
    const entries = [...value];
    for (const part of entries.flat()) scramble(part, undo, seen);
    undo.push(() => {
      value.clear();
      for (const [key, one] of entries) value.set(key, one);
    });
    value.clear();
  } else if (value instanceof Set) {
    const entries = [...value];
    for (const part of entries) scramble(part, undo, seen);
    undo.push(() => {
      value.clear();
      for (const one of entries) value.add(one);
    });
    value.clear();
  } else if (ArrayBuffer.isView(value)) {
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    const before = bytes.slice();
    undo.push(() => bytes.set(before));
    bytes.fill(0x5a);
  } else {
    for (const part of Object.values(value)) scramble(part, undo, seen);
    const before = Object.getOwnPropertyDescriptors(value);
    undo.push(() => {
      if (Object.isExtensible(value)) Object.defineProperties(value, before);
    });
    // The Reflect functions do not throw, so frozen objects and non-configurable properties are left
    // unchanged.
    for (const key of Object.keys(value)) Reflect.deleteProperty(value, key);
    if (Array.isArray(value)) Reflect.set(value, 'length', 0);
  }
}
