import type { Instance } from '../instance/instance.ts';
import { type LateTimer, laterOf } from './late-timer.ts';
import { datesOf, delaysOf } from './pending-timers.ts';

/**
 * Follows the replay of a cluster's log, and finds the timer that was furthest behind the handlers' date. The log's own time
 * cannot show that, because it does not advance while the cluster has no leader, and ignores a jump of the date.
 */
export class Lateness {
  latest: LateTimer | null = null;
  /** The date at which each pending delay should end, with its deadline in the log's time. */
  #delays = new Map<string, { readonly dueAt: number; readonly dueMs: number }>();

  /** Call it before each entry. A timer that is still pending at that date is late by at least so much. */
  before({ machine }: Instance, dateMs: number): void {
    for (const [name, { dueMs }] of this.#delays) this.#note(name, dateMs - dueMs);
    for (const { name, inMs } of datesOf(machine, dateMs, 0)) this.#note(name, -inMs);
  }

  /** Call it after each entry. */
  after({ time }: Instance, dateMs: number): void {
    const { timers } = time.timed.tables;
    const known = this.#delays;
    this.#delays = new Map();
    for (const { name, inMs } of delaysOf(timers, Number.MAX_SAFE_INTEGER)) {
      const dueAt = timers.timeMs + inMs;
      const delay = known.get(name);
      this.#delays.set(name, delay?.dueAt === dueAt ? delay : { dueAt, dueMs: dateMs + inMs });
    }
  }

  #note(name: string, lateMs: number): void {
    if (lateMs >= 1) this.latest = laterOf(this.latest, { name, lateMs });
  }
}
