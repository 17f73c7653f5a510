import { types } from 'node:util';

type ToText = (value: unknown) => string;

interface Constant {
  readonly parts: readonly unknown[];
  readonly texts: Map<ToText, string>;
}

/** An object is large if it has more keys and values than this. */
const PARTS_MAX = 1_000;
/** Printing this much of a string costs as much as printing one more value. */
const CHARACTERS_PER_PART = 100;
/** Objects outside a state machine are read to this depth, because one may reference the entire program. */
export const EXTERNAL_DEPTH = 4;

/**
 * Remembers the large objects outside a state machine that have not changed so far, such as a table of prices.
 * Printing one for every comparison would take all the time of a test.
 */
export class LargeConstants {
  readonly #constants = new Map<unknown, Constant>();
  #cases = 0;

  constructor(objects: readonly object[]) {
    for (const object of objects) {
      const parts = partsOf(object);
      const size = parts.reduce((sum: number, part) => sum + sizeOf(part), 0);
      if (size > PARTS_MAX) this.#constants.set(object, { parts, texts: new Map() });
    }
  }

  has(value: unknown): boolean {
    return this.#constants.has(value);
  }

  /** Returns `toText(value)`, which is computed only once for a constant. */
  textOf(value: unknown, toText: ToText): string {
    const texts = this.#constants.get(value)?.texts;
    const text = texts?.get(toText) ?? toText(value);
    texts?.set(toText, text);
    return text;
  }

  /**
   * Forgets the objects that have changed, so that every later test case compares them. Call it once in each
   * test case. It reads them only in the first, second, fourth, eighth and so on.
   */
  review(): void {
    this.#cases += 1;
    if ((this.#cases & (this.#cases - 1)) !== 0) return;
    for (const [object, { parts }] of this.#constants) {
      const now = partsOf(object);
      if (now.length !== parts.length || now.some((part, at) => !Object.is(part, parts[at])))
        this.#constants.delete(object);
    }
  }
}

function sizeOf(part: unknown): number {
  return typeof part === 'string' ? 1 + part.length / CHARACTERS_PER_PART : 1;
}

/** Lists a value and all keys and values in it, without calling a getter or the trap of a proxy. */
function partsOf(value: unknown, parts: unknown[] = [], depth = 0): unknown[] {
  parts.push(value);
  if (Object(value) !== value || depth > EXTERNAL_DEPTH || types.isProxy(value)) return parts;
  for (const child of childrenOf(value as object)) partsOf(child, parts, depth + 1);
  return parts;
}

function childrenOf(object: object): Iterable<unknown> {
  if (Array.isArray(object) || types.isSet(object) || types.isTypedArray(object)) return object;
  if (types.isMap(object)) return [...object.keys(), ...object.values()];
  if (types.isDate(object)) return [object.getTime()];
  const children: unknown[] = [];
  for (const key of Object.keys(object))
    children.push(key, Object.getOwnPropertyDescriptor(object, key)?.value);
  return children;
}
