import { hrtime } from 'node:process';

/** Returns real monotonic time in milliseconds, even if a test runner has installed fake timers. */
export function realNow(): number {
  return Number(hrtime.bigint()) / 1_000_000;
}
