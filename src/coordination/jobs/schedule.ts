import { Cron } from 'croner';
import { messageOf } from '../../platform/thrown-value.ts';
import { invalid } from '../arguments.ts';

/** An interval in milliseconds, or a cron expression and its time zone. Job records store it. */
export type ScheduleSpec = number | readonly [expression: string, timeZone: string];

/** The occurrences of a job, in milliseconds since 1970. They do not depend on this machine's clock or time zone. */
export interface Schedule {
  readonly spec: ScheduleSpec;
  after(time: number): number;
  before(time: number): number;
}

const INTERVAL_MIN_MS = 100;
export const EXPRESSION_LENGTH_MAX = 500;

/** @throws InvalidOptions */
export function scheduleOf(spec: ScheduleSpec): Schedule {
  if (typeof spec !== 'number') return cronSchedule(...spec);
  if (!Number.isSafeInteger(spec) || spec < INTERVAL_MIN_MS)
    invalid(
      `schedule: expected an interval of at least ${INTERVAL_MIN_MS} whole milliseconds, found ${spec}`,
    );
  return {
    spec,
    after: (time) => (Math.floor(time / spec) + 1) * spec,
    before: (time) => (Math.ceil(time / spec) - 1) * spec,
  };
}

export const isSameSpec = (a: ScheduleSpec, b: ScheduleSpec): boolean => String(a) === String(b);

function cronSchedule(expression: string, timeZone: string): Schedule {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
  } catch {
    invalid(`timeZone: expected a name such as 'Europe/Berlin' or 'UTC', found ${JSON.stringify(timeZone)}`);
  }
  try {
    // The parser takes a string with a colon for a single date.
    if (expression.includes(':') || expression.length > EXPRESSION_LENGTH_MAX)
      throw new Error(`it has a colon, or more than ${EXPRESSION_LENGTH_MAX} characters`);
    // Without a callback, a `Cron` starts no timer. `no-wildcard` makes `0 2,14 * * *` a job at fixed times too.
    const cron = new Cron(expression, {
      timezone: timeZone,
      mode: '5-or-6-parts',
      fixedTimeRule: 'no-wildcard',
    });
    if (cron.nextRun(new Date(0)) === null) throw new Error('no date matches it');
    return {
      spec: [expression, timeZone],
      after: (time) => cron.nextRun(new Date(time))?.getTime() ?? Number.POSITIVE_INFINITY,
      // The parser counts whole seconds.
      before: (time) =>
        cron.previousRuns(1, new Date(Math.ceil(time / 1000) * 1000))[0]?.getTime() ??
        Number.NEGATIVE_INFINITY,
    };
  } catch (error) {
    return invalid(
      `schedule: expected a cron expression such as '0 3 * * *' or a number of milliseconds, found ${JSON.stringify(expression)}: ${messageOf(error)}`,
    );
  }
}
