// The waiting tasks of a group lie in four lanes of an index, and so do those without a group. A claim compares only the first task
// of each lane, so its cost does not depend on the number of tasks.
import type { DeclaredKeys } from './tables.ts';
import { claimOf, flawOf, type TaskRow } from './task-row.ts';

/** These tasks are due whatever the leader's clock shows, and `order` orders them. The other lanes are in the order of `dueAt`. */
export const READY = 0;
/** A user has chosen the date of these tasks. */
export const DELAYED = 1;
export const RETRIED = 2;
/**
 * These tasks may be what has killed their workers. A worker runs one of them at a time. A task that has only shared a worker with
 * such a task therefore does not meet it again, and is spared before its attempts are used up.
 */
export const SUSPECT = 3;

export const LANES = [READY, DELAYED, RETRIED, SUSPECT] as const;
export type Lane = (typeof LANES)[number];

export interface LaneSettings {
  readonly attemptsMax: number;
  readonly ordered: boolean;
}

/** One loss is an ordinary crash, after which the tasks may run together again. */
const SUSPECT_LOSSES = 2;

/** Says what a task waits for. */
export function laneOf({ attempts, losses = 0, addedAt, dueAt, wait }: TaskRow, attemptsMax: number): Lane {
  if (wait === 'date') return DELAYED;
  if (losses >= SUSPECT_LOSSES || (losses > 0 && attempts + 1 >= attemptsMax)) return SUSPECT;
  if (wait === 'turn') return READY;
  if (attempts > 0) return RETRIED;
  return dueAt > addedAt ? DELAYED : READY;
}

/** Whether a task still waits for the delay of its `add`. In an ordered group, only such a task has no place in the order yet. */
export function awaitsDelay({ state, attempts, addedAt, dueAt, wait }: TaskRow): boolean {
  return state === 'waiting' && attempts === 0 && wait === undefined && dueAt > addedAt;
}

/**
 * Returns the indexes of a queue. They take any row, because other code may have filled a table of this name. A row that is no
 * task is listed as dead, so it never reaches a worker.
 */
export function indexesOf({ attemptsMax, ordered }: LaneSettings): DeclaredKeys['indexes'] {
  const placeOf = (head: string, task: TaskRow, lane: number): unknown[] =>
    lane === READY ? [head, lane, task.order] : [head, lane, task.dueAt, task.order];
  return {
    state(task: TaskRow) {
      if (task.state === 'dead' || flawOf(task) !== null) return ['dead'];
      if (task.state === 'waiting')
        return task.group === undefined
          ? placeOf('waiting', task, laneOf(task, attemptsMax))
          : ['waiting', LANES.length, task.order];
      const claim = claimOf(task);
      return claim === undefined ? ['dead'] : ['running', claim.lease, claim.round, task.order];
    },
    group(task: TaskRow) {
      if (task.group === undefined || task.state !== 'waiting' || flawOf(task) !== null) return null;
      // All tasks in the order of an ordered group lie in its first lane, whatever they wait for.
      if (ordered) return placeOf(task.group, task, awaitsDelay(task) ? DELAYED : READY);
      return placeOf(task.group, task, laneOf(task, attemptsMax));
    },
  };
}
