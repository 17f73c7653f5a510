import { types } from 'node:util';
import type { MigrationMeta } from '../../declaration/meta.ts';
import { parseTimerName, timerNameOf } from './handler-meta.ts';

/** Stores a timer of a migration. @throws Error if that is impossible. */
export type SetDate = (name: string, dateMs: number) => void;

/**
 * The records of a migration hold only row writes. A timer with a date is a row, but one with a delay belongs to the node, so a
 * migration can neither set nor replace it.
 */
export function migrationMeta(isTimer: (name: string) => boolean, setDate: SetDate): MigrationMeta {
  const set = (timer: string, id: string, date: Date): void => {
    const name = timerNameOf(isTimer, timer, id);
    if (!types.isDate(date) || Number.isNaN(date.getTime()))
      throw new TypeError(
        `a migration can set the timer ${timer} only to a valid Date. To run it at the activation, pass \`new Date(0)\``,
      );
    setDate(name, date.getTime());
  };
  return Object.freeze({ timers: Object.freeze({ set }) });
}

export function needsWrites(name: string): Error {
  return new Error(
    `a migration can set the timer ${parseTimerName(name)[0]} only with \`replicate: 'writes'\`. ` +
      'Set it in a command instead, and call that once the version is active',
  );
}

export function pendingWithDelay(name: string): Error {
  const [timer, id] = parseTimerName(name);
  return new Error(
    `the timer ${timer} with the id ${JSON.stringify(id)} is pending with a delay, which a migration cannot replace. ` +
      'Wait until it has ended, or use another id',
  );
}
