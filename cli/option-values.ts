import { parseDuration } from '../src/tooling/durations.ts';

export const SEED_MAX = 2 ** 32 - 1;
export const JOBS_MAX = 256;

/** Returns the message for an option with an invalid value. */
export function invalidOption(option: string, found: string | undefined, expected: string): string {
  return `${option}: found ${JSON.stringify(found)}, expected ${expected}`;
}

/**
 * Parses an integer option, with both bounds inclusive. If it is invalid, appends a message to `problems` and
 * returns NaN. NaN fails every comparison, so an invalid value causes no further problems in later checks.
 */
export function integerOption(
  option: string,
  text: string,
  from: number,
  to: number,
  problems: string[],
): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= from && value <= to) return value;
  problems.push(invalidOption(option, text, `an integer from ${from} to ${to}`));
  return Number.NaN;
}

/** Like `integerOption`, but parses a duration such as `1.5s` into milliseconds. The default limit is one day. */
export function durationOption(option: string, text: string, problems: string[], msMax?: number): number {
  const time = parseDuration(text, msMax);
  if (time.ok) return time.value;
  problems.push(invalidOption(option, text, time.expected));
  return Number.NaN;
}
