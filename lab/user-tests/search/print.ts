import { isEnvelope, originOf } from '../../../src/definition/base/envelope.ts';
import { NO_ORIGIN } from '../../../src/definition/base/origin.ts';
import { inspectContent } from '../../support/revealed.ts';
import { describeFence, describeHoldersCall } from './describe-holders.ts';

/**
 * Formats a value as canonical text, so that equivalent values give equal strings. The text includes all
 * nested content, also that of private fields and getters, and does not depend on the order of object keys or of
 * Map and Set entries.
 */
export function print(value: unknown): string {
  return normalize(inspectContent(value, { ...fullDepth, sorted: true }, true));
}

/** Like `print`, for what a state machine or its module keeps. It reads no private field, and calls no getter. */
export function printField(value: unknown, { depth = Number.POSITIVE_INFINITY } = {}): string {
  return normalize(inspectContent(value, { ...fullDepth, depth, sorted: true }));
}

/**
 * Formats a result of `apply` or `query`. `undefined` is formatted as null, which is what a caller would
 * receive.
 */
export function printResult(value: unknown): string {
  return print(value ?? null);
}

/** Like `printField`, but keeps keys and entries in iteration order. */
export function printInOrder(value: unknown): string {
  return normalize(inspectContent(value, fullDepth));
}

/**
 * Removes from a value's `inspect` output the details that codecs do not preserve and programs do not rely
 * on: error stack traces, null prototypes, the difference between Buffer and Uint8Array, fields set to
 * undefined, and the sign of zero. The lookbehinds keep a pattern from starting again at each character of a
 * long string, which would take quadratic time.
 */
function normalize(text: string): string {
  if (!/undefined|null prototype|Buffer\(|-0|\n/.test(text)) return text;
  return text
    .replaceAll(NO_PROTOTYPE, '')
    .replace(/Buffer\((\d+)\) \[Uint8Array\]/g, 'Uint8Array($1)')
    .replace(/\n[ \t]+at [^\n\]]*/g, '')
    .replace(/(?<=\s)(?:[\w$]+|'[^'\\]*(?:\\.[^'\\]*)*'): undefined(?:, )?/g, '')
    .replace(/,?(?<!\s)\s+\}/g, ' }')
    .replaceAll('{ }', '{}')
    .replace(/(^|[\s[(])-0(?=[\s,\])}]|$)/g, '$10');
}

/** Formats a value for an error message, truncated if it is too long. */
export function printBriefly(value: unknown): string {
  if (standIns.has(value as object)) return printBriefly(standIns.get(value as object));
  if (Array.isArray(value) && calls.has(value)) return `${describeCall(value)}${calls.get(value)}`;
  const options = { ...fullDepth, maxArrayLength: 20, maxStringLength: 100, depth: 6 };
  const text = inspectContent(value, options).replaceAll(NO_PROTOTYPE, '');
  return text.length <= BRIEF_LENGTH ? text : `${text.slice(0, BRIEF_LENGTH)}…`;
}

function describeCall(call: readonly unknown[]): string {
  const named = `${call[1]}(${call[2] === undefined ? '' : printBriefly(call[2])})`;
  if (!isEnvelope(call)) return named;
  const own = describeHoldersCall(call, printBriefly) ?? `${named}${describeFence(call, printBriefly)}`;
  return `${own}${describeOrigin(call)}`;
}

function describeOrigin(call: object): string {
  const isShown = originConditions.get(call)?.() ?? true;
  const { caller, user } = isShown && isEnvelope(call) ? originOf(call) : NO_ORIGIN;
  const byCaller = caller === undefined ? '' : ` by the caller ${printBriefly(caller)}`;
  return user === undefined ? byCaller : `${byCaller} for the user ${printBriefly(user)}`;
}

/** Makes `printBriefly` show a call of a definition as its caller wrote it, and not as its envelope. */
export function printedAsCall<Call>(call: Call, suffix = ''): Call {
  if (Array.isArray(call)) calls.set(call, suffix || (calls.get(call) ?? ''));
  return call;
}

/** Makes `printBriefly` show the caller and the user of a call only while `isShown` holds. Default: it shows them. */
export function printingOriginIf<Call>(isShown: (() => boolean) | undefined, call: Call): Call {
  if (isShown !== undefined && Array.isArray(call)) originConditions.set(call, isShown);
  return call;
}

/** Returns a shallow copy of a call of a definition, which shows its origin just when the original does. */
export function copyCall(call: readonly unknown[]): unknown[] {
  return printingOriginIf(originConditions.get(call), printedAsCall([...call]));
}

/** Makes `printBriefly` show `shown` in the place of `value`. */
export function printedAs(value: object, shown: unknown): void {
  standIns.set(value, shown);
}

const standIns = new WeakMap<object, unknown>();
const originConditions = new WeakMap<object, () => boolean>();
const calls = new WeakMap<object, string>();

const BRIEF_LENGTH = 300;

/**
 * The prefix that `inspect` prints for objects without a prototype, such as those that `fc.record` generates.
 */
const NO_PROTOTYPE = '[Object: null prototype] ';

const fullDepth = {
  depth: Number.POSITIVE_INFINITY,
  maxArrayLength: Number.POSITIVE_INFINITY,
  maxStringLength: Number.POSITIVE_INFINITY,
  breakLength: Number.POSITIVE_INFINITY,
  compact: true,
  customInspect: false,
} as const;

/** Formats a call to `query` for an error message. */
export function describeQuery(query: unknown): string {
  return `query(${query === undefined ? '' : printBriefly(query)})`;
}

/**
 * Copies a query, because the state machine may mutate it. A query that cannot be cloned faithfully is
 * returned as it is.
 */
export function copyQuery(query: unknown): unknown {
  if (typeof query !== 'object') return query;
  try {
    const copy: unknown = structuredClone(query);
    return print(copy) === print(query) ? copy : query;
  } catch {
    return query;
  }
}

/** Formats the length of a fault, rounded for a sentence. */
export const formatLength = (ms: number): string => (ms < 2000 ? `${ms} ms` : `${Math.round(ms / 1000)} s`);

/** A command or a query of a state machine, as its client gets it. */
export interface MachineCall {
  readonly kind: 'command' | 'query';
  readonly value: unknown;
  readonly consistency?: string | undefined;
}

/** Formats a call as the user wrote it: `reserve('a1')` for a definition's call that `printedAsCall` has marked, or else `propose(5)`. */
export function printCall({ kind, value, consistency }: MachineCall): string {
  const options = consistency === undefined ? null : printBriefly({ consistency });
  if (calls.has((standIns.get(value as object) ?? value) as object))
    return options === null ? printBriefly(value) : `${printBriefly(value)} with ${options}`;
  const given =
    options === null
      ? value === undefined
        ? ''
        : printBriefly(value)
      : `${printBriefly(value)}, ${options}`;
  return `${kind === 'command' ? 'propose' : 'read'}(${given})`;
}
