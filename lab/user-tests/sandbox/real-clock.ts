import { uptime } from 'node:process';

/** During a test, the import follows the simulation in a script or a handler, from which the lab's own code is called too. */
const realUptime = uptime;

/**
 * Returns real monotonic time in milliseconds. Fake timers replace `hrtime` and `performance`, but not
 * `uptime`.
 */
export function realNow(): number {
  return realUptime() * 1000;
}
