// Cron has many dialects. Other instances parse the schedule in a job's record too, so another dialect is
// rewritten to the one that they know. Only a spelling that they refuse is rewritten: the others keep their meaning.
import { invalid } from '../arguments.ts';
import { EXPRESSION_LENGTH_MAX, type Schedule, scheduleOf } from './schedule.ts';

interface Field {
  readonly min: number;
  readonly max: number;
  readonly names?: readonly string[];
}

const FIELDS: readonly Field[] = [
  { min: 0, max: 59 },
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  {
    min: 1,
    max: 12,
    names: 'january february march april may june july august september october november december'.split(' '),
  },
  { min: 0, max: 6, names: 'sunday monday tuesday wednesday thursday friday saturday'.split(' ') },
];
const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|s|m|h|d)/g;

/** Reads the arguments of `jobs.schedule`. @throws InvalidOptions */
export function readSchedule(written: string | number, timeZone: string | undefined): Schedule {
  if (typeof written === 'number') {
    if (timeZone !== undefined) invalid('timeZone: an interval has no time zone: use a cron expression');
    return scheduleOf(written);
  }
  if (written.length > EXPRESSION_LENGTH_MAX)
    invalid(`schedule: expected at most ${EXPRESSION_LENGTH_MAX} characters`);
  const [, prefixed, expression = ''] = /^(?:\s*(?:CRON_)?TZ=(\S+)\s+)?(.*)$/s.exec(unquoted(written)) ?? [];
  const [zone, other] = [prefixed, timeZone].flatMap((name) =>
    name === undefined ? [] : unquoted(name).trim(),
  );
  if (other !== undefined && other !== zone)
    invalid(`timeZone: found ${other}, but the schedule names ${zone}: remove one of them`);
  const intervalMs = intervalIn(expression.trim());
  if (intervalMs !== null) return readSchedule(intervalMs, zone);
  const schedule = scheduleOf([respelled(expression), zone ?? 'UTC']);
  refuseAmbiguousZone(zone ?? 'UTC');
  return schedule;
}

function unquoted(text: string): string {
  return /^(["'])(.*)\1$/.exec(text.trim())?.[2] ?? text;
}

function intervalIn(text: string): number | null {
  const duration = /^@every\s+(.+)$/i.exec(text)?.[1];
  if (duration === undefined) return null;
  if (duration.replace(DURATION_PART, '').trim() !== '')
    invalid(
      `schedule: expected an interval such as '@every 5m' or '@every 1h30m', found ${JSON.stringify(text)}`,
    );
  const parts = [...duration.matchAll(DURATION_PART)];
  return Math.round(
    parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * Number(UNIT_MS[unit]), 0),
  );
}

/** Keeps the white space between the fields, because instances compare their schedules as text. */
function respelled(expression: string): string {
  // A stray comma must not join a field to the wildcard of the next one.
  const joined = expression.replace(/\s*,\s*(?=\w)/g, ',').replace(/\s*[-–]\s*/g, '-');
  const count = joined.match(/\S+/g)?.length;
  if (count !== 5 && count !== 6) return joined;
  refuseOtherDialect(joined);
  const fields = FIELDS.slice(-count);
  return joined.replace(/\S+/g, (list) => {
    const field = fields.shift() as Field;
    return list.replace(/[^,]+/g, (item) => respelledItem(item, field));
  });
}

function respelledItem(written: string, { min, max, names = [] }: Field): string {
  const positionOf = (word: string): number => names.findIndex((name) => name.startsWith(word.toLowerCase()));
  const item = written.replace(/[a-z]{4,}/gi, (word) => (positionOf(word) < 0 ? word : word.slice(0, 3)));
  const stepped = /^(\d*|[a-z]{3})(\/\d+)$/i.exec(item);
  // Only a wildcard keeps running through the hour that daylight saving repeats.
  if (/^0?\/\d+$/.test(item) && min === 0 && names.length === 0) return item.replace(/^0?/, '*');
  if (stepped) return `${stepped[1] || min}-${max}${stepped[2]}`;
  const range = /^(\d+|[a-z]{3})-(\d+|[a-z]{3})(?:\/([1-9]\d*))?$/i.exec(item);
  // The library reads SUN as 7 at the end of a range.
  if (range === null || /-sun/i.test(item)) return item;
  const [from = 0, to = 0] = range
    .slice(1, 3)
    .map((end) => (/\d/.test(end) ? Number(end) : min + positionOf(end)));
  if (from <= to || from > max || to < min) return item;
  const size = max - min + 1;
  const values = Array.from({ length: to - from + size + 1 }, (_, at) => min + ((from - min + at) % size));
  return values.filter((_, at) => at % Number(range[3] ?? 1) === 0).join(',');
}

/** Refuses the six fields of AWS and of Quartz where they would run at other times here. */
function refuseOtherDialect(expression: string): void {
  const fields = expression.trim().split(/\s+/);
  const [, , third, fourth, fifth = '', sixth = ''] = fields;
  const subject = `schedule: ${JSON.stringify(expression)}`;
  // AWS has the year as its sixth field, and needs a `?` for one of the days. Here that is the hour or the month.
  if ((third === '?' || fifth === '?') && /^(\*|\d{4}.*)$/.test(sixth)) {
    const weekdays = fifth.replace(/(?<![#/\d])[1-7]/g, (day) => String(Number(day) - 1));
    const meant = [...fields.slice(0, 4), weekdays].join(' ').replaceAll('?', '*');
    invalid(
      `${subject} has six fields, of which the first would be the second. For its meaning in AWS, write '${meant}'`,
    );
  }
  if (fourth === '?' && /^\d/.test(sixth))
    invalid(
      `${subject} numbers its weekdays. Day 1 is Monday here, but Sunday in Quartz. Write the names of the days`,
    );
}

/** These abbreviations are read as the zone that people mean by them. */
const CLEAR_ABBREVIATION = /^(GMT|UCT|[CEMW]ET|HST|JST|PST)$/i;

function refuseAmbiguousZone(timeZone: string): void {
  const advice = "Name a place, such as 'Europe/London'";
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/i.exec(timeZone) ?? [];
  if (sign !== undefined)
    invalid(
      `timeZone: ${timeZone} would be read as UTC${sign === '+' ? '-' : '+'}${hours}. ${advice}, or write the hours in UTC`,
    );
  if (!/^[a-z]{2}t$/i.test(timeZone) || CLEAR_ABBREVIATION.test(timeZone)) return;
  const resolved = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  invalid(`timeZone: ${timeZone} has several meanings, and would be read as ${resolved}. ${advice}`);
}
