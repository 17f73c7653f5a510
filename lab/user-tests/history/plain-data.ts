import { inspect, types } from 'node:util';

/** A deeper value is taken for a cycle. */
const DEPTH_MAX = 500;

/**
 * Returns a text that two inputs or outputs share exactly if they have equal content. The order of fields and entries does
 * not count, and undefined equals null, because JSON has only null.
 *
 * @throws TypeError if the value is not plain data.
 */
export function valueText(value: unknown): string {
  return textOf(value, true, 0);
}

/** Like `valueText`, but every difference counts that a model can see, such as the order of a Map that holds an LRU cache. */
export function stateText(state: unknown): string {
  return textOf(state, false, 0);
}

/** Formats a value on one line of a message. */
export function shown(value: unknown): string {
  return inspect(value, {
    depth: 6,
    breakLength: Number.POSITIVE_INFINITY,
    compact: true,
    maxArrayLength: 20,
    maxStringLength: 100,
  });
}

function textOf(value: unknown, isLoose: boolean, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function' || typeof value === 'symbol') throw notPlain(`a ${typeof value}`);
  if (typeof value !== 'object' || value === null) return String(isLoose ? (value ?? null) : value);
  if (depth > DEPTH_MAX) throw notPlain(`a cycle, or more than ${DEPTH_MAX} levels`);
  return objectText(value, isLoose, (inner) => textOf(inner, isLoose, depth + 1));
}

/** It uses no `instanceof`, because a test runner such as Jest has values of two realms. */
function objectText(value: object, isLoose: boolean, inner: (value: unknown) => string): string {
  const joined = (parts: string[]): string => (isLoose ? parts.sort() : parts).join();
  const prototype: object | null = Object.getPrototypeOf(value);
  const name = prototype?.constructor?.name;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) {
    const fields = Object.entries(value).filter(([, field]) => !isLoose || field !== undefined);
    return `{${joined(fields.map(([key, field]) => `${JSON.stringify(key)}:${inner(field)}`))}}`;
  }
  if (name === 'Array' && Array.isArray(value)) return `[${value.map(inner).join()}]`;
  if ((name === 'Map' && types.isMap(value)) || (name === 'Set' && types.isSet(value)))
    return `${name}(${joined([...value].map(inner))})`;
  if (types.isDate(value)) return `Date(${value.getTime()})`;
  if (types.isTypedArray(value)) return `${value[Symbol.toStringTag]}(${value.join()})`;
  throw notPlain(`an instance of ${name || 'a class'}`);
}

function notPlain(what: string): TypeError {
  return new TypeError(
    `it contains ${what}, which cannot be compared. Use primitives, plain objects, arrays, Map, Set, Date and typed arrays`,
  );
}

/** Runs `read`, and names the value in the error if it is not plain data. */
export function comparing<Result>(name: () => string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new TypeError(`${name()} is not plain data: ${(error as Error).message}`);
  }
}
