import { InvalidOptions } from '../common/errors.ts';
import type { RequestOptions } from '../index.ts';
import { prefixEnd, successor } from './key-order.ts';
import type { Bounds } from './protocol.ts';

/**
 * One `key`, the keys that start with `prefix`, or the keys from `from` (inclusive) to `to` (exclusive). A missing
 * bound is open, so `{}` selects every key. Keys are ordered by their UTF-8 bytes.
 */
export interface KeySelector {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export interface OriginOptions {
  /**
   * The cluster that issued the revisions, lease ids and tokens in this call, as in `client.clusterId`. Default: for
   * each number, the cluster that granted it or else last showed it to this coordinator, and otherwise the current one.
   */
  readonly clusterId?: string | null | undefined;
}

export const SELECTOR_OPTIONS = ['key', 'prefix', 'from', 'to'] as const;
export const REQUEST_OPTIONS = ['timeoutMs', 'signal'] as const;
export const READ_OPTIONS = [...REQUEST_OPTIONS, 'consistency', 'maxStalenessMs'] as const;

export function invalid(problem: string): never {
  throw new InvalidOptions([problem]);
}

/** Refuses arrays, sets, promises and the like. They have no options, so as selectors they would select every key. */
export function checkObject(value: object): void {
  const kind = Object.prototype.toString.call(value);
  if (kind !== '[object Object]')
    invalid(`expected a plain object, found ${kind.slice('[object '.length, -1)}`);
}

/** Refuses unknown options, because ignoring a misspelled condition would make a write unconditional. */
export function checkOptions(options: object, known: readonly string[]): void {
  checkObject(options);
  for (const name in options) {
    if (!known.includes(name)) invalid(`${name}: no such option; valid options are ${known.join(', ')}`);
  }
}

/** What to write in place of a condition that is undefined. */
const CONDITIONS = {
  ifRevision: 'To require a missing key, write `entry?.modRevision ?? 0`',
  ifLock: 'Pass the lock that the write needs',
  compare: 'Pass a list of comparisons',
} as const;

/** `entry?.modRevision` is undefined for a missing key. If that were no condition, two callers could both create the key. */
export function checkConditions(options: { readonly [Name in keyof typeof CONDITIONS]?: unknown }): void {
  for (const name of CONDITION_NAMES)
    if (name in options && options[name] === undefined)
      invalid(`${name}: found undefined. ${CONDITIONS[name]}. For no condition, leave \`${name}\` out`);
}

const CONDITION_NAMES = Object.keys(CONDITIONS) as (keyof typeof CONDITIONS)[];

/** Checks the options of a call that waits by itself, instead of passing them to the node or client. */
export function checkWait({ timeoutMs, signal }: RequestOptions): void {
  if (timeoutMs !== undefined && !(Number.isFinite(timeoutMs) && timeoutMs > 0))
    invalid('timeoutMs: expected a positive number of milliseconds');
  signal?.throwIfAborted();
}

/** Refuses lone surrogates, because the codec would replace them, and two different keys would become one. */
export function checkedText(name: string, text: string | undefined): string {
  if (typeof text === 'string' && text.isWellFormed()) return text;
  return invalid(`${name}: expected a string without lone surrogates, found ${JSON.stringify(text)}`);
}

/** A bound that is present but undefined is refused: `delete({ prefix: undefined })` must not delete every key. */
export function boundsOf(selector: KeySelector): Bounds {
  const isRange = 'from' in selector || 'to' in selector;
  if (Number('key' in selector) + Number('prefix' in selector) + Number(isRange) > 1)
    invalid('expected only one of `key`, `prefix`, and `from` with `to`');
  if ('key' in selector) {
    const key = checkedText('key', selector.key);
    return [key, successor(key)];
  }
  if ('prefix' in selector) {
    const prefix = checkedText('prefix', selector.prefix);
    return [prefix, prefixEnd(prefix)];
  }
  return [
    'from' in selector ? checkedText('from', selector.from) : '',
    'to' in selector ? checkedText('to', selector.to) : null,
  ];
}

/**
 * Checks and joins the arguments of a call whose options may be in its selector or after it. An option after the selector takes
 * precedence, unless it is undefined.
 */
export function joinOptions<Joined extends KeySelector>(
  selector: Joined,
  options: Omit<Joined, keyof KeySelector>,
  known: readonly string[],
): Joined {
  const names = [...SELECTOR_OPTIONS, ...known];
  checkOptions(selector, names);
  checkOptions(options, known);
  const joined: Record<string, unknown> = {};
  // A spread would lose an inherited bound, and so select every key.
  for (const name of names) if (name in selector) joined[name] = Reflect.get(selector, name);
  for (const name of known) {
    const value: unknown = Reflect.get(options, name);
    if (value !== undefined) joined[name] = value;
  }
  return joined as Joined;
}
