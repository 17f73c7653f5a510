import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import type { CoordinationHistory } from './coordination-history.ts';

/**
 * Checks that a holder's signal aborts before the log takes its lock away, and so before the next grant. A holder
 * that was paused may use the lock once more, because its own timer can run before the overdue one of its lease. A
 * second use proves that it was running. A callback must not start at all once its lock is gone.
 *
 * Does not check: scenarios whose clock faults exceed the declared drift.
 */
export class HoldersStop implements Checker {
  readonly name = 'holders-stop';
  readonly property =
    "A running holder's signal aborts before its lock can be granted again (docs/reference/coordination.md).";
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;

  constructor(history: CoordinationHistory) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#history.has('lock-used');
  }

  finish(): Finding {
    let held = new Set<number>();
    const lostAtMs = new Map<number, number>();
    const usedLate = new Set<number>();
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind === 'transition') {
        const before = held;
        held = new Set(Object.values(record.queues).flatMap((queue) => queue.map(([, , token]) => token)));
        for (const token of before) if (!held.has(token)) lostAtMs.set(token, record.atMs);
      }
      if (record.kind !== 'lock-used' || held.has(record.token)) return null;
      const { by, name, token, use, atMs } = record;
      if (use > 0 && !usedLate.has(token)) {
        usedLate.add(token);
        return null;
      }
      const lateMs = Math.round(atMs - (lostAtMs.get(token) ?? atMs));
      return `${by} was running, and its signal was not aborted, ${lateMs} ms after token ${token} had lost ${name}`;
    });
  }
}
