import { numberPattern, scaleExactly } from './decimals.ts';
import { expected, type Parsed, parsed } from './parsed.ts';

export const durationExpected = 'a duration with its unit, such as 150ms, 1.5s, 30s or 2m';
export const durationRangeExpected = 'a duration such as 5ms, or a range such as 150ms..300ms';
export const offsetExpected = 'a positive or negative duration, such as 600ms or -600ms';

const DAY_MS = 86_400_000;

/** The spellings of each unit and its length in milliseconds, in the order in which they can be combined. */
const UNITS = [
  ['d|days?', DAY_MS],
  ['h|hrs?|hours?', 3_600_000],
  ['m|mins?|minutes?', 60_000],
  ['s|secs?|seconds?', 1000],
  ['ms|msecs?|millis|milliseconds?', 1],
] as const;
const PARTS = new RegExp(
  `^${UNITS.map(([names]) => `(?:(${numberPattern})\\s*(?:${names})\\s*)?`).join('')}$`,
  'i',
);

/** Patterns for the JSON Schema, so that editors can check the form of a duration without this parser. */
const duration = `(?:0|(?:${numberPattern}\\s*[dhmsDHMS][a-zA-Z]*\\s*)+)`;
export const durationPattern = `^${duration}$`;
export const durationRangePattern = `^${duration}(?: *\\.\\. *${duration})?$`;
export const offsetPattern = `^[+-]?${duration}$`;

/** The longest duration that a scenario allows: one day. */
const DURATION_MAX_MS = DAY_MS;

/**
 * Parses a duration such as `150ms`, `.5s`, `30 sec` or `1m30s` into an integer number of milliseconds, from 0 up
 * to `msMax`. Only `0` needs no unit.
 */
export function parseDuration(text: string, msMax = DURATION_MAX_MS): Parsed<number> {
  const trimmed = text.trim();
  if (trimmed === '0') return parsed(0);
  const match = trimmed === '' ? null : PARTS.exec(trimmed);
  if (match === null) return expected(commonMistake(trimmed) ?? durationExpected);
  let totalMs = 0;
  for (const [at, [, unitMs]] of UNITS.entries()) {
    const ms = scaleExactly(match[at + 1] ?? '0', unitMs);
    if (ms === null) return expected('a multiple of 1ms, the finest resolution of a scenario');
    totalMs += ms;
  }
  if (totalMs <= msMax) return parsed(totalMs);
  return expected(`a duration of at most ${msMax > DAY_MS ? `${msMax / DAY_MS}d` : `${msMax / 3_600_000}h`}`);
}

/**
 * Parses a range such as `150ms..300ms`, with both ends inclusive. A single duration is a range with equal
 * ends.
 */
export function parseDurationRange(text: string): Parsed<{ readonly fromMs: number; readonly toMs: number }> {
  const ends = text.split('..');
  const [first = '', second = first] = ends;
  // `1s...5s` could end at 5s or at 0.5s.
  if (ends.length > 2 || text.includes('...')) return expected(durationRangeExpected);
  const from = parseDuration(first);
  const to = parseDuration(second);
  if (!from.ok || !to.ok) {
    const reason = !from.ok ? from.expected : !to.ok ? to.expected : '';
    return expected(reason === durationExpected ? durationRangeExpected : reason);
  }
  if (from.value > to.value) {
    return expected(`the shorter duration first: ${second.trim()}..${first.trim()}`);
  }
  return parsed({ fromMs: from.value, toMs: to.value });
}

/** Parses a duration with an optional sign into milliseconds. */
export function parseOffset(text: string, msMax = DURATION_MAX_MS): Parsed<number> {
  const trimmed = text.trim();
  const backwards = trimmed.startsWith('-');
  const duration = parseDuration(/^[+-]/.test(trimmed) ? trimmed.slice(1) : trimmed, msMax);
  if (!duration.ok) {
    return expected(duration.expected === durationExpected ? offsetExpected : duration.expected);
  }
  return parsed(backwards && duration.value > 0 ? -duration.value : duration.value);
}

/**
 * Formats milliseconds as a short text that `parseDuration` (or `parseOffset`, if negative) parses back to
 * the same value.
 */
export function formatDuration(ms: number): string {
  if (ms < 0) return `-${formatDuration(-ms)}`;
  if (ms < 1000) return `${ms}ms`;
  if (ms > DAY_MS && ms % DAY_MS === 0) return `${ms / DAY_MS}d`;
  return ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1000}s`;
}

function commonMistake(text: string): string | null {
  if (/^\d+(\.\d+)?$/.test(text)) return `a unit after the number: ${text}ms, ${text}s or ${text}m`;
  return /^\d+,\d+\s*[a-z]+$/i.test(text) ? 'a number without a comma, such as 1.5s or 1500ms' : null;
}
