// A `put`, an import and a correction may store any task, but cannot forge or outlive the queue's own records in it.

import { awaitsDelay, DELAYED, type LaneSettings, laneOf } from '../../declaration/lanes.ts';
import { claimOf, NO_LEASE, storedClaim, type TaskRow, without } from '../../declaration/task-row.ts';
import { afterAdd } from './additions.ts';

/**
 * Returns the row that a `put` stores. Only a claim makes a task run, because no worker would know of any other running task, and nothing
 * would release it.
 */
export function afterPut(
  row: TaskRow,
  stored: TaskRow | undefined,
  settings: LaneSettings,
  now: () => number,
): TaskRow {
  if (stored?.state === 'running' && row.state === 'running' && String(stored.claim) === String(row.claim))
    return withAttemptOf(stored, row);
  const task: TaskRow = withEndedClaim(
    row.state === 'running' ? { ...without(row, 'claim'), state: 'waiting' } : row,
  );
  if (stored !== undefined) return withWait(without(task, 'next'), stored, now);
  // An exported task may carry the `add` that was waiting for its attempt.
  const added = task.next === undefined ? task : afterAdd(task.id, task, task.next, settings.ordered);
  const isDatedOtherwise = added.state === 'waiting' && laneOf(added, settings.attemptsMax) !== DELAYED;
  return isDatedOtherwise && added.dueAt > now() ? { ...added, wait: 'date' } : added;
}

function withAttemptOf({ startedAt, next }: TaskRow, row: TaskRow): TaskRow {
  const started = startedAt === undefined ? without(row, 'startedAt') : { ...row, startedAt };
  return next === undefined ? without(started, 'next') : { ...started, next };
}

/** A late report would otherwise delete or revive the task that the row is meant to keep, also if that was deleted in between. */
function withEndedClaim(task: TaskRow): TaskRow {
  const claim = claimOf(task);
  const rest = without(task, 'lost', 'startedAt');
  return claim === undefined ? rest : { ...rest, claim: storedClaim({ ...claim, lease: NO_LEASE }) };
}

/** A date is the user's if the `put` has changed it. A task that waits again without one begins its wait now. */
function withWait(row: TaskRow, stored: TaskRow, now: () => number): TaskRow {
  const task = without(row, 'wait');
  if (task.state !== 'waiting') return task;
  if (task.dueAt !== stored.dueAt)
    return awaitsDelay(stored) && awaitsDelay(task) ? task : { ...task, wait: 'date' };
  if (stored.state === 'waiting') return stored.wait === undefined ? task : { ...task, wait: stored.wait };
  // The date of a task that has begun is past, whatever this leader's clock shows.
  const nowMs = now();
  return stored.state === 'dead' && task.dueAt > nowMs
    ? { ...task, wait: 'date' }
    : { ...task, dueAt: nowMs, wait: 'turn' };
}
