import { uptime } from 'node:process';

/**
 * Returns real monotonic time in milliseconds. Fake timers replace `hrtime` and `performance`, but not
 * `uptime`.
 */
export function realNow(): number {
  return uptime() * 1000;
}
