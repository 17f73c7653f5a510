import {
  expecting,
  formatValue,
  isIntegerIn,
  type OptionTable,
  unchecked,
  validateOptions,
} from '../../raft/option-validation.ts';
import type { Cursor, KeyRange, SubscribeOptions } from './subscription.ts';

/** The maximum size of a stream's name, and of each bound of a key range, in UTF-8. */
export const FILTER_BYTES_MAX = 8192;

const subscribeOptions: OptionTable<SubscribeOptions> = {
  after: expecting('a cursor or a non-negative integer', (after) => isIntegerIn(after, 0) || isCursor(after)),
  keys: (name, keys) => {
    const { from, to = '' } = (keys ?? {}) as Partial<KeyRange>;
    return [
      ...validateText(`${name}.from`, from),
      ...validateText(`${name}.to`, to),
      ...validateDefined(keys, 'to', `${name}.to`, 'every later key'),
    ];
  },
  signal: unchecked,
  timeoutMs: unchecked,
};

/** Returns the problems in the arguments of `subscribe`, except for those in `signal` and `timeoutMs`. */
export function validateSubscription(stream: unknown, options: unknown): string[] {
  return [
    ...validateText('stream', stream),
    ...validateOptions(options, subscribeOptions),
    ...validateDefined(options, 'keys', 'keys', 'every event'),
  ];
}

/** A filter that is computed for a user, and comes out as undefined, must not deliver the events of all users. */
function validateDefined(holder: unknown, field: string, name: string, selected: string): string[] {
  return field in Object(holder) && Object(holder)[field] === undefined
    ? [`${name}: found undefined, which would select ${selected}. If you mean that, leave \`${field}\` out`]
    : [];
}

function isCursor(value: unknown): boolean {
  const { cluster, sequence } = (value ?? {}) as Partial<Cursor>;
  return typeof cluster === 'string' && isIntegerIn(sequence, 0);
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
