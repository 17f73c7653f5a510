// V8 stores the fields whose keys are small integers in an array that reaches beyond the highest key. Built by assignment,
// `{ "1000": 1 }` therefore takes 12,200 bytes. An object that has once had a very high index uses a hash table instead, and
// takes 208. Every decoder and copy of users' data builds its objects with these functions, because a value's weight relies on it.

const HIGH_INDEX = 2 ** 30;
export const isIndex = (key: string): boolean => key.charCodeAt(0) <= 0x39 && /^\d+$/.test(key);

/**
 * Prepares an object for a field with this key. Call it before each assignment, until it has returned true: the object then takes
 * any key.
 */
export function prepareForKey(object: Record<string, unknown>, key: string): boolean {
  if (!isIndex(key)) return false;
  object[HIGH_INDEX] = 0;
  delete object[HIGH_INDEX];
  return true;
}

/** Returns what `{ ...fields }` returns. */
export function shallowCopyOf(fields: object): Record<string, unknown> {
  const copy: Record<string, unknown> = {};
  // An object lists its indexes first.
  if (!prepareForKey(copy, Object.keys(fields)[0] ?? '')) return { ...fields };
  // Without a prototype, a field named `__proto__` is assigned as any other.
  return Object.setPrototypeOf(Object.assign(Object.setPrototypeOf(copy, null), fields), Object.prototype);
}

/** Returns what `Object.fromEntries` returns. */
export function objectOf<Value>(entries: readonly (readonly [string, Value])[]): Record<string, Value> {
  const object = Object.fromEntries(entries);
  return entries.some(([key]) => isIndex(key)) ? (shallowCopyOf(object) as typeof object) : object;
}
