// The waiting tasks of a queue lie in four lanes of an index, each in the order of `dueAt`. A claim compares only the first task of
// each lane, so its cost does not depend on the number of tasks.
import type { Keys } from '../tables/store.ts';
import { flawOf, type TaskRow } from './task-row.ts';

/** These tasks are due whatever the leader's clock shows, so a wrong clock cannot hold them up. */
export const READY = 0;
export const DELAYED = 1;
export const RETRIED = 2;
/**
 * These tasks may be what has killed their workers. A worker runs one of them at a time. A task that has only shared a worker with
 * such a task therefore does not meet it again, and is spared before its attempts are used up.
 */
export const SUSPECT = 3;

export type Lane = typeof READY | typeof DELAYED | typeof RETRIED | typeof SUSPECT;

/** One loss is an ordinary crash, after which the tasks may run together again. */
const SUSPECT_LOSSES = 2;

export function laneOf({ attempts, losses = 0, addedAt, dueAt }: TaskRow, attemptsMax: number): Lane {
  if (losses >= SUSPECT_LOSSES || (losses > 0 && attempts + 1 >= attemptsMax)) return SUSPECT;
  if (attempts > 0) return RETRIED;
  return dueAt > addedAt ? DELAYED : READY;
}

/**
 * Returns the indexes of a queue. They take any row, because other code may have filled a table of this name. A row that is no
 * task is listed as dead, so it never reaches a worker.
 */
export function indexesOf(attemptsMax: number): Keys['indexes'] {
  return {
    state(task: TaskRow) {
      if (task.state === 'dead' || flawOf(task) !== null) return ['dead'];
      if (task.state === 'waiting') return ['waiting', laneOf(task, attemptsMax), task.dueAt, task.order];
      return task.claim === undefined ? ['dead'] : ['running', task.claim[1], task.claim[2], task.order];
    },
    group: (task: TaskRow) =>
      task.group !== undefined && task.state === 'waiting' && flawOf(task) === null
        ? [task.group, laneOf(task, attemptsMax), task.dueAt, task.order]
        : null,
  };
}
