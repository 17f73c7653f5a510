import { formatValue, isOptions } from '../../raft/option-validation.ts';
import type { Cursor, KeyRange, SubscribeOptions } from './subscription.ts';

/** The maximum size of a stream's name, and of each bound of a key range, in UTF-8. */
export const FILTER_BYTES_MAX = 8192;

const OPTION_NAMES: Readonly<Record<keyof SubscribeOptions, true>> = {
  after: true,
  keys: true,
  signal: true,
  timeoutMs: true,
};

/** Returns the problems in the arguments of `subscribe`, except for those in `signal` and `timeoutMs`. */
export function validateSubscription(stream: unknown, options: unknown): string[] {
  const problems = validateText('stream', stream);
  if (!isOptions(options))
    return [...problems, `expected an object of options, found ${formatValue(options)}`];
  for (const name of Object.keys(options))
    if (!Object.hasOwn(OPTION_NAMES, name))
      problems.push(`${name}: unknown option; expected one of ${Object.keys(OPTION_NAMES).join(', ')}`);
  const { after, keys } = options as SubscribeOptions;
  if (after !== undefined && !isSequence(after) && !isCursor(after))
    problems.push(`after: expected a cursor or a non-negative integer, found ${formatValue(after)}`);
  if (keys === undefined) return problems;
  const { from, to } = (keys ?? {}) as Partial<KeyRange>;
  problems.push(...validateText('keys.from', from));
  if (to !== undefined) problems.push(...validateText('keys.to', to));
  return problems;
}

const isSequence = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;

function isCursor(value: unknown): boolean {
  const { cluster, sequence } = (value ?? {}) as Partial<Cursor>;
  return typeof cluster === 'string' && isSequence(sequence);
}

function validateText(name: string, value: unknown): string[] {
  if (typeof value !== 'string') return [`${name}: expected a string, found ${formatValue(value)}`];
  if (/\p{Surrogate}/u.test(value))
    return [`${name}: the string has a lone surrogate, which UTF-8 cannot encode`];
  const bytes = Buffer.byteLength(value);
  return bytes > FILTER_BYTES_MAX
    ? [`${name}: the string has ${bytes} bytes; the limit is ${FILTER_BYTES_MAX}`]
    : [];
}
