import { DELAYED, laneOf, READY } from '../../declaration/lanes.ts';
import { claimOf, flawOf, startOf, type TaskRow } from '../../declaration/task-row.ts';
import type { TaskSummary, WaitReason } from '../../protocol/inspection.ts';
import { decodeTask } from '../../protocol/stored-task.ts';
import { type Encoded, encodeRow, itemOf } from '../../tables/row-writer.ts';
import { describeDead } from '../queues/queue-status.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { WaitingTasks } from '../queues/waiting-tasks.ts';
import type { Workers } from '../queues/workers.ts';

/** As in the index `state`, a row that is no task counts as dead. */
export function stateOf(row: TaskRow): TaskRow['state'] {
  return flawOf(row) !== null || (row.state === 'running' && row.claim === undefined) ? 'dead' : row.state;
}

/** Describes any row of a queue. The payload of one that is no task is the whole row. */
export function summarize(row: string, queue: TaskTable, workers: Workers, dateMs: number): TaskSummary {
  const task = decodeTask(row);
  const { id, error } = describeDead(task);
  const state = stateOf(task);
  const known: Partial<TaskRow> = flawOf(task) === null ? task : { payload: task };
  const claim = state === 'running' ? claimOf(task) : undefined;
  const lease = (claim ?? queue.stopped.get(id))?.lease;
  return {
    id,
    state,
    group: known.group ?? null,
    attempts: known.attempts ?? 0,
    error: error || null,
    addedAt: known.addedAt ?? null,
    dueAt: known.dueAt ?? null,
    startedAt: (claim && startOf(task)) ?? null,
    token: claim?.token ?? null,
    worker: workers.all.find((one) => one.lease === lease) ?? null,
    waitsFor: state === 'waiting' ? reasonOf(task, queue, workers, dateMs) : null,
    isAddedAgain: known.next !== undefined,
    payload: Buffer.from(itemOf(encodeRow(known.payload) as Encoded), 'latin1'),
  };
}

function reasonOf(task: TaskRow, queue: TaskTable, workers: Workers, dateMs: number): WaitReason {
  const { limits, stopped, settings } = queue;
  const { id, group, dueAt } = task;
  if (limits.isQueuePaused) return 'queue-paused';
  if (group !== undefined && limits.isPaused(group)) return 'group-paused';
  const lane = laneOf(task, settings.attemptsMax);
  if (lane !== READY && dueAt > dateMs) return lane === DELAYED ? 'date' : 'retry';
  if (stopped.has(id)) return 'stopped-attempt';
  const inGroup = group === undefined ? null : reasonInGroup(id, group, queue);
  if (inGroup !== null) return inGroup;
  const own = workers.of(group);
  if (own.length === 0) return 'no-worker';
  return own.every(({ isHung }) => isHung) ? 'hung-workers' : 'turn';
}

function reasonInGroup(id: string, group: string, queue: TaskTable): WaitReason | null {
  const { ordered } = queue.settings;
  const limit = queue.limits.limitOf(group);
  if (queue.turns.takenPlaces(group) >= limit) return ordered && limit > 0 ? 'order' : 'group-limit';
  return ordered && !new WaitingTasks(queue, group).glance().some(({ task }) => task.id === id)
    ? 'order'
    : null;
}
