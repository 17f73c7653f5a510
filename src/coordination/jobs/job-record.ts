import type { Steps } from '../machine/work.ts';
import type { Schedule, ScheduleSpec } from './schedule.ts';

/**
 * The progress of one job. It is stored as JSON, and other releases must be able to read it. A record
 * that release 0.3.0 stored lacks the optional fields.
 */
export interface JobRecord {
  /** The schedule that all instances follow, even those that declare another. */
  readonly schedule: ScheduleSpec;
  /** Every occurrence up to this time is done, is `current` or `waiting`, or was reported as skipped. */
  readonly through: number;
  /** Whether the clocks of several instances stand behind `through`. See `JobClock`. */
  readonly isConfirmed: boolean;
  /** The occurrence that has been claimed and is not done, with the token of its latest attempt. */
  readonly current: Claim | null;
  readonly waiting: readonly number[];
  /** When the latest scheduled run ended. */
  readonly busyUntil: number;
  /** The manual run that has been claimed and is not done. */
  readonly manual?: Claim | undefined;
  /** The last attempt of the latest manual run that is done. */
  readonly lastManual?: EndedAttempt | undefined;
  /** The latest attempt that has ended. Read it with `lastAttemptOf`. */
  readonly last?:
    | (EndedAttempt & { readonly busyUntil: number; readonly consecutiveFailures: number })
    | undefined;
}

export interface Ending {
  readonly result: 'succeeded' | 'failed' | 'timed-out' | 'interrupted';
  readonly error: string | null;
  readonly endedAt: number;
  readonly durationMs: number;
  readonly owner: string;
}

export type EndedAttempt = Ending & Pick<Claim, 'scheduledFor' | 'attempts' | 'request'>;

export interface Claim {
  readonly scheduledFor: number;
  readonly token: number;
  readonly attempts: number;
  /** The attempts in which the handler threw or timed out. The others were interrupted. */
  readonly failures: number;
  /** For a manual run, the revision of the request that it serves. */
  readonly request?: number | undefined;
}

/** Returns undefined if release 0.3.0 has run the job since, because it moves `busyUntil` and records no outcome. */
export function lastAttemptOf(record: JobRecord | null): JobRecord['last'] {
  return record?.last?.busyUntil === record?.busyUntil ? record?.last : undefined;
}

/** Returns the record after an attempt has ended. The claim stays if it is to be retried. */
export function afterAttempt(record: JobRecord, claim: Claim, ending: Ending, isRetried: boolean): JobRecord {
  const { scheduledFor, attempts, request } = claim;
  const ended = { ...ending, scheduledFor, attempts, request };
  const retry = isRetried ? { ...claim, failures: claim.failures + 1 } : undefined;
  const isScheduledRun = request === undefined && ending.result !== 'interrupted';
  const busyUntil = isScheduledRun ? record.through + ending.durationMs : record.busyUntil;
  const consecutiveFailures =
    ending.result === 'succeeded' ? 0 : (lastAttemptOf(record)?.consecutiveFailures ?? 0) + 1;
  const last = { ...ended, busyUntil, consecutiveFailures };
  if (request === undefined) return { ...record, current: retry ?? null, busyUntil, last };
  return { ...record, manual: retry, lastManual: isRetried ? record.lastManual : ended, last };
}

/**
 * Returns the `scheduledFor` of a new manual run. Handlers use it as an idempotency key, so it differs from that of every
 * occurrence and earlier manual run. A wrong `wall` can move it only between the job's time and the next occurrence.
 */
export function manualTimeOf({ through, lastManual }: JobRecord, schedule: Schedule, wall: number): number {
  const earliest = Math.max(through, lastManual?.scheduledFor ?? through) + 1;
  const time = Math.max(earliest, Math.min(Math.floor(wall), schedule.after(through) - 1));
  return schedule.after(time - 1) === time ? time + 1 : time;
}

export interface SkipPolicy {
  readonly catchUpMax: number;
  readonly lateMaxMs: number;
  readonly overlap: 'wait' | 'skip';
}

/** Consecutive occurrences that will not run. Both ends are inclusive. */
export interface Skip {
  readonly reason: 'missed' | 'overlapped';
  readonly from: number;
  readonly to: number;
  readonly count: number;
}

/** Bounds `catchUpMax`, and the counting of skipped occurrences, of which a long outage can leave millions. */
export const OCCURRENCES_MAX = 1000;
/** The work of finding one occurrence, in the units of `Steps`. */
const SEARCH_WORK = 400;

/** Divides the occurrences that are due at `now`, and have not been claimed, into those to run and those to skip. */
export function* sortOut(
  { through, waiting, busyUntil }: JobRecord,
  schedule: Schedule,
  now: number,
  { catchUpMax, lateMaxMs, overlap }: SkipPolicy,
  manualEndedAt = 0,
): Steps<{ readonly waiting: number[]; readonly skips: Skip[] }> {
  const skips: Skip[] = [];
  /** Skips the scheduled occurrences after `after`, up to `until`, and the `earlier` ones before them. */
  function* skip(reason: Skip['reason'], earlier: number[], after: number, until: number): Steps {
    const times = [...earlier];
    let at = schedule.after(after);
    for (; at <= until && times.length < OCCURRENCES_MAX; at = schedule.after(at)) {
      times.push(at);
      yield SEARCH_WORK;
    }
    const [from] = times;
    const to = at <= until ? schedule.before(until + 1) : (times.at(-1) as number);
    if (from !== undefined) skips.push({ reason, from, to, count: times.length });
  }
  const start = overlap === 'skip' ? Math.max(through, Math.min(busyUntil, now)) : through;
  yield* skip('overlapped', [], through, start);
  // `now` comes from readings, which can be older than the end of the latest run.
  const isLate = (at: number): boolean => Math.max(now, busyUntil, manualEndedAt) - at > lateMaxMs;
  const due: number[] = [];
  let oldest = now + 1;
  while (due.length < catchUpMax) {
    const at = schedule.before(oldest);
    if (at <= start || isLate(at)) break;
    due.unshift(at);
    oldest = at;
    yield SEARCH_WORK;
  }
  const kept = [...waiting.filter((at) => !isLate(at)), ...due].slice(-catchUpMax);
  const dropped = waiting.filter((at) => at < (kept[0] ?? oldest));
  yield* skip('missed', dropped, start, oldest - 1);
  return { waiting: kept, skips };
}

/** Returns null if the key's value is not a record. */
export function parseRecord(value: unknown): JobRecord | null {
  try {
    const record: JobRecord = JSON.parse(value as string);
    return Number.isFinite(record.through) && Array.isArray(record.waiting) ? record : null;
  } catch {
    return null;
  }
}
