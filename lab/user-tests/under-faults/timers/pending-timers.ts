import { decodeRow } from '../../../../src/definition/tables/row-reader.ts';
import { PREFIX_END } from '../../../../src/definition/tables/sort-key.ts';
import type { TimerTable } from '../../../../src/node/time/timer-table.ts';
import { TIME_STEP_MS } from '../../../../src/storage/time-record.ts';
import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';

/** A timer, and the time that must pass before it fires. That time is negative if the timer is overdue. */
export interface Deadline {
  readonly name: string;
  readonly inMs: number;
}

/** Returns the deadlines of the timers that were set with a delay, up to `withinMs` from now. */
export function delaysOf(timers: TimerTable, withinMs: number): Deadline[] {
  if ((timers.untilNextMs ?? Number.POSITIVE_INFINITY) > withinMs) return [];
  return timers
    .list()
    .map(({ name, dueAt }) => ({ name, inMs: dueAt + TIME_STEP_MS - timers.timeMs }))
    .filter(({ inMs }) => inMs <= withinMs);
}

/** Returns the deadlines of the timers that a definition has set with a date, up to `withinMs` after `dateMs`. */
export function datesOf(machine: UntypedStateMachine, dateMs: number, withinMs: number): Deadline[] {
  const deadlines: Deadline[] = [];
  const byDate = internalsOf(machine)?.database.store('#dates')?.treeOf('date');
  for (const [, row] of byDate?.entries('', PREFIX_END) ?? []) {
    const [name, dueMs] = decodeRow(row) as [string, number];
    if (dueMs - dateMs > withinMs) break;
    deadlines.push({ name, inMs: Math.ceil(dueMs - dateMs) });
  }
  return deadlines;
}
