/** The form in which instances publish their clocks. See `JobClock`. */

import type { LockQueue } from '../locks.ts';
import type { ScheduleSpec } from './schedule.ts';

export interface Reading {
  readonly wall: number;
  /** Whether the instance found its clock behind the job's record. `wall` cannot show that, because it may be old. */
  readonly isBehind: boolean;
  readonly spec: ScheduleSpec;
  /** Whether a long lease holds the reading. A stored reading may lack this field and the next. */
  readonly isResting: boolean | undefined;
  /** The lease of the instance's previous reading, or 0. */
  readonly replaces: number | undefined;
  /** Identifies the instance. */
  readonly lease: number;
  readonly token: number;
}

export const READING_PREFIX = 'kontiki:job-clock/';

export const readingPrefixOf = (job: string): string => READING_PREFIX + JSON.stringify(job);

export function lockNameOf(prefix: string, reading: Omit<Reading, 'lease' | 'token'>): string {
  const { wall, isBehind, spec, isResting, replaces } = reading;
  return prefix + JSON.stringify([wall, isBehind, spec, isResting, replaces]);
}

/** Returns the newest reading of each instance, with the latest time first. */
export function readingsIn(
  prefix: string,
  locks: readonly (LockQueue & { readonly name: string })[],
): Reading[] {
  const all = locks.flatMap(({ name, held }) => {
    const [wall, isBehind, spec, isResting, replaces] = JSON.parse(name.slice(prefix.length));
    return held.map(
      ({ lease, token }): Reading => ({ wall, isBehind, spec, isResting, replaces, lease, token }),
    );
  });
  const newest = new Map<number | undefined, Reading>();
  for (const reading of all.sort((a, b) => a.token - b.token)) {
    newest.delete(reading.replaces);
    newest.set(reading.lease, reading);
  }
  return [...newest.values()].sort((a, b) => b.wall - a.wall);
}
