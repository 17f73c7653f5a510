import type { Bounds } from './protocol.ts';

const HIGH_UNIT = /[\uD800-\uFFFF]/;

/**
 * Returns a string whose order under `<` is the UTF-8 byte order of `key`. JavaScript compares UTF-16 code
 * units, which puts surrogate pairs before U+E000 to U+FFFF, so those two blocks trade places.
 */
export function sortKey(key: string): string {
  if (!HIGH_UNIT.test(key)) return key;
  return key.replace(/[\uD800-\uFFFF]/g, (unit) => {
    const code = unit.charCodeAt(0);
    return String.fromCharCode(code >= 0xe000 ? code - 0x800 : code + 0x2000);
  });
}

export function contains([from, to]: Bounds, key: string): boolean {
  const sorted = sortKey(key);
  return sorted >= sortKey(from) && (to === null || sorted < sortKey(to));
}

/** Returns the first string after `key`. */
export const successor = (key: string): string => `${key}\0`;

/** Returns the first string after all that start with `prefix`, or null if there is none. */
export function prefixEnd(prefix: string): string | null {
  const characters = [...prefix];
  while (characters.length > 0) {
    const last = characters.pop()?.codePointAt(0) ?? 0;
    if (last < 0x10ffff)
      return characters.join('') + String.fromCodePoint(last === 0xd7ff ? 0xe000 : last + 1);
  }
  return null;
}
