import { types } from 'node:util';
import { CommandRefused } from '../../common/errors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { type DriverConnection, type DriverStatement, type DriverValue, prepare } from '../base/driver.ts';
import type { ChangedDates } from './changed-dates.ts';

export const DATE_FUNCTIONS = ['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', 'timediff'];

/**
 * Returns a date function that takes the current time from `now`, and refuses the time zone. Both can arrive as data.
 *
 * @param unchanged - Another connection, which still has the built-in date functions.
 */
export function dateFunction(
  unchanged: DriverConnection,
  name: string,
  now: () => string | null,
  changed: ChangedDates,
): (...values: DriverValue[]) => DriverValue {
  const byArity = new Map<number, DriverStatement>();
  const format = UNIX_TIME_FORMATS[name];
  return (...values) => {
    if (format !== undefined && isPlainUnixTime(values)) return format(Number(values[0]));
    const words = values.slice(firstTimeOf(name)).map(keywordOf);
    resolveKeywords(name, values, words, now);
    changed.check(name, words);
    let statement = byArity.get(values.length);
    if (statement === undefined) {
      statement = prepare(unchanged, `SELECT ${name}(${values.map(() => '?').join()}) AS value`);
      byArity.set(values.length, statement);
    }
    return statement.get(...values)?.value ?? null;
  };
}

const firstTimeOf = (name: string): number => (name === 'strftime' ? 1 : 0);

/** Puts the current time into the arguments that ask for it. @throws CommandRefused for a time zone. */
function resolveKeywords(
  name: string,
  values: DriverValue[],
  words: readonly string[],
  now: () => string | null,
): void {
  const first = firstTimeOf(name);
  if (words.length === 0) values.push(now() ?? refuseCall(`${name}() without a time`));
  for (const [at, word] of (name === 'timediff' ? words : words.slice(0, 1)).entries()) {
    if (word !== 'now' && word !== 'subsec' && word !== 'subsecond') continue;
    values[first + at] = now() ?? refuseCall(`${name}('${word}')`);
    if (word !== 'now' && name !== 'timediff') values.push('subsec');
  }
  const zone = words.find((word, at) => at > 0 && (word === 'localtime' || word === 'utc'));
  if (zone !== undefined) refuseCall(`${name}(..., '${zone}')`);
}

/** SQLite reads a keyword from a string or a blob, in any case, and up to the first zero byte. */
function keywordOf(value: DriverValue): string {
  if (typeof value !== 'string' && !types.isUint8Array(value)) return '';
  const text = typeof value === 'string' ? value : bufferOf(value).toString('latin1');
  const end = text.indexOf('\0');
  return (end < 0 ? text : text.slice(0, end)).toLowerCase();
}

/** The last second of the year 9999, after which SQLite returns NULL. */
const UNIX_TIME_MAX = 253_402_300_799n;

/**
 * Whether the arguments are a whole number of seconds from 1970 to 9999 and `'unixepoch'`. SQLite and `Date` agree on
 * every such time, so it needs no statement on the other connection, which would cost twice as much as the call itself.
 */
function isPlainUnixTime(values: readonly DriverValue[]): boolean {
  const time = values[0];
  const isInRange = typeof time === 'bigint' && time >= 0n && time <= UNIX_TIME_MAX;
  return isInRange && values.length === 2 && values[1] === 'unixepoch';
}

const DAY_SECONDS = 86_400;
const TWO_DIGITS = Array.from({ length: 60 }, (_, value) => String(value).padStart(2, '0'));

/** Neighbouring rows often have the same day, and the methods of `Date` are the slowest part of a call. */
const latest = { day: 0, text: '1970-01-01' };

function dayOf(seconds: number): string {
  const day = Math.floor(seconds / DAY_SECONDS);
  if (day === latest.day) return latest.text;
  const date = new Date(seconds * 1000);
  latest.day = day;
  latest.text = `${date.getUTCFullYear()}-${TWO_DIGITS[date.getUTCMonth() + 1]}-${TWO_DIGITS[date.getUTCDate()]}`;
  return latest.text;
}

function timeOf(seconds: number): string {
  const ofDay = seconds % DAY_SECONDS;
  const minutes = Math.floor(ofDay / 60);
  return `${TWO_DIGITS[Math.floor(minutes / 60)]}:${TWO_DIGITS[minutes % 60]}:${TWO_DIGITS[ofDay % 60]}`;
}

const UNIX_TIME_FORMATS: Readonly<Record<string, (seconds: number) => string>> = {
  date: dayOf,
  time: timeOf,
  datetime: (seconds) => `${dayOf(seconds)} ${timeOf(seconds)}`,
};

export function refuseCall(call: string): never {
  throw new CommandRefused(
    `${call} is not allowed in a command, because it differs between replicas: pass the value as a parameter`,
  );
}
