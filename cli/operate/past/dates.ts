import { parseDuration } from '../../../src/tooling/durations.ts';
import { invalidOption } from '../../option-values.ts';

/** A hundred years. */
export const PERIOD_MS_MAX = 36_500 * 86_400_000;

const EXPECTED =
  'a date with its zone, such as 2027-01-10T14:02Z or 2027-01-10T15:02+01:00, or a duration, such as 10m';

/**
 * Parses a date, or a duration before `now`, into milliseconds since the Unix epoch. A date needs its zone, because the machine's
 * own may not be the operator's. If the text is invalid, this appends a message to `problems`.
 */
export function dateOption(
  option: string,
  text: string | undefined,
  now: number,
  problems: string[],
): number | undefined {
  if (text === undefined) return undefined;
  const ago = parseDuration(text, PERIOD_MS_MAX);
  if (ago.ok) return now - ago.value;
  try {
    return Temporal.Instant.from(
      text
        .trim()
        .replace(/ ?UTC$/i, 'Z')
        .replace(/ (?=[+-]\d)/, ''),
    ).epochMilliseconds;
  } catch {
    problems.push(invalidOption(option, text, EXPECTED));
    return undefined;
  }
}
