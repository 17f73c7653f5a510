/**
 * Safe access to caught values. User code can throw anything, including values on which `String`,
 * `instanceof` or a property read throws in turn, such as an object without a prototype or a revoked proxy.
 * Nothing in this file throws.
 */
import { inspect, types } from 'node:util';

/** Describes a thrown value in well-formed text of at most 4,096 characters. */
export function messageOf(thrown: unknown): string {
  const text = attempt(() => describe(thrown)) ?? attempt(() => inspectBriefly(thrown)) ?? UNREADABLE;
  const isTooLong = text.length > CHARACTERS_MAX;
  return (isTooLong ? `${text.slice(0, CHARACTERS_MAX - 3)}...` : text).toWellFormed();
}

/** Returns the `code` of a thrown value, or null if it has none that is a string. */
export function codeOf(thrown: unknown): string | null {
  const code = attempt(() => (thrown as { readonly code?: unknown } | null | undefined)?.code);
  return typeof code === 'string' ? code : null;
}

/** Returns the `cause` of a thrown value, or undefined if it has none. */
export function causeOf(thrown: unknown): unknown {
  return attempt(() => Object(thrown).cause ?? undefined);
}

/** Like `instanceof`, but false for a value whose prototype cannot be read. */
export function isInstance<T>(thrown: unknown, type: abstract new (...args: never[]) => T): thrown is T {
  return attempt(() => thrown instanceof type) === true;
}

/**
 * Whether the value is an `Error` of any realm. Jest runs programs in a `node:vm` context, where the errors of
 * Node's own modules fail `instanceof Error`.
 */
export function isError(thrown: unknown): thrown is Error {
  return types.isNativeError(thrown) || isInstance(thrown, Error) || isDomException(thrown);
}

/** Whether the value is a `DOMException` of Node.js or of jsdom, whose global class replaces that of Node.js. */
export function isDomException(thrown: unknown): thrown is DOMException {
  return attempt(() => Object.prototype.toString.call(thrown)) === '[object DOMException]';
}

/** Returns the thrown value if it is an `Error`, and otherwise an `Error` that has it as its cause. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(messageOf(thrown), { cause: thrown });
}

const CHARACTERS_MAX = 4096;
const UNREADABLE = 'a value that cannot be converted to text';

function describe(thrown: unknown): string {
  const { message, errors, name } = Object(thrown) as Partial<AggregateError>;
  if (typeof message !== 'string') {
    const text = String(thrown);
    return text === '[object Object]' ? inspectBriefly(thrown) : text;
  }
  if (message !== '') return message;
  // Connecting to a host name with several addresses fails with an `AggregateError` that has no message.
  if (Array.isArray(errors) && errors.length > 0) return [...new Set(errors.map(describe))].join('; ');
  return codeOf(thrown) ?? String(name);
}

function inspectBriefly(value: unknown): string {
  return inspect(value, { depth: 1, breakLength: Number.POSITIVE_INFINITY, customInspect: false });
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
