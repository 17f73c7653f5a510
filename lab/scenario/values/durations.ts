import type { DurationRange } from '../scenario.ts';
import { expected, type Parsed, parsed } from './parsed.ts';

export const durationExpected = 'a duration with its unit, such as 150ms, 1.5s, 30s or 2m';
export const durationRangeExpected = 'a duration such as 5ms, or a range such as 150ms..300ms';
export const offsetExpected = 'a positive or negative duration, such as 600ms or -600ms';

/** Patterns for the JSON Schema, so that editors can validate durations without this parser. */
export const durationPattern = `^${duration()}$`;
export const durationRangePattern = `^${duration()}( *\\.\\. *${duration()})?$`;
export const offsetPattern = `^[+-]?${duration()}$`;

/** The longest duration that a scenario allows: one day. */
const DURATION_MAX_MS = 24 * 60 * 60 * 1000;

/**
 * Parses a duration such as `150ms`, `1.5s` or `2m` into an integer number of milliseconds, from 0 up to one
 * day.
 */
export function parseDuration(text: string): Parsed<number> {
  const match = /^(\d{1,12})(?:\.(\d{1,6}))?(ms|s|m)$/.exec(text.trim());
  if (!match) return expected(missingUnit(text) ?? durationExpected);
  const [, integerPart = '', fraction = '', unit = ''] = match;
  const unitMs = unit === 'ms' ? 1 : unit === 's' ? 1000 : 60_000;
  // Compute with integers, so that 1.005s is exactly 1005 ms, with no floating-point error.
  const scale = 10 ** fraction.length;
  const scaled = Number(fraction) * unitMs;
  if (scaled % scale !== 0) return expected('a multiple of 1ms, the finest resolution of a scenario');
  const ms = Number(integerPart) * unitMs + scaled / scale;
  return ms <= DURATION_MAX_MS ? parsed(ms) : expected('a duration of at most 1440m (one day)');
}

/**
 * Parses a range such as `150ms..300ms`, with both ends inclusive. A single duration is a range with equal
 * ends.
 */
export function parseDurationRange(text: string): Parsed<DurationRange> {
  const ends = text.split('..');
  const [first = '', second = first] = ends;
  if (ends.length > 2) return expected(durationRangeExpected);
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
export function parseOffset(text: string): Parsed<number> {
  const trimmed = text.trim();
  const backwards = trimmed.startsWith('-');
  const duration = parseDuration(/^[+-]/.test(trimmed) ? trimmed.slice(1) : trimmed);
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
  return ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1000}s`;
}

function missingUnit(text: string): string | null {
  const number = /^\d+(\.\d+)?$/.exec(text.trim())?.[0];
  return number === undefined ? null : `a unit after the number: ${number}ms, ${number}s or ${number}m`;
}

function duration(): string {
  return '\\d+(\\.\\d+)?(ms|s|m)';
}
