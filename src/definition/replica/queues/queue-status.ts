// Describes queues for metrics and for `status()`. The index counts a range with two searches, so the cost does not depend on the
// number of tasks.
import type { QueueStatus } from '../../../common/status/node-status.ts';
import { samplesOf } from '../../../metrics/labelled-samples.ts';
import type { PluginMetrics } from '../../../metrics/plugin-metrics.ts';
import { flawOf, NAME_LENGTH_MAX, type TaskRow } from '../../declaration/task-row.ts';
import { storedError } from '../../protocol/queues.ts';
import { decodeTask } from '../../protocol/stored-task.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import type { TaskTable } from './task-table.ts';
import type { Workers } from './workers.ts';

export function queueStatuses(queues: ReadonlyMap<string, TaskTable>, dateMs: number): QueueStatus[] {
  return [...queues].map(([name, { store, turns, limits }]) => {
    const dead = firstTask(store, 'dead');
    return {
      name,
      waiting: count(store, 'waiting'),
      running: count(store, 'running'),
      dead: count(store, 'dead'),
      oldestDueMs: dateMs - Math.min(dateMs, turns.earliestDueMs()),
      ...(limits.isQueuePaused && { isPaused: true }),
      ...(limits.pausedGroups > 0 && { pausedGroups: limits.pausedGroups }),
      ...(dead && { deadExample: describeDead(dead) }),
    };
  });
}

/** Adds the fields that cost a look at each worker, and that the metrics do not need. */
export function withWorkers(status: QueueStatus, workers: Workers): QueueStatus {
  const hungWorkers = workers.all.filter(({ isHung }) => isHung).length;
  return {
    ...status,
    workers: workers.all.length,
    ...(hungWorkers > 0 && { hungWorkers }),
    ...(workers.hasUnservedTask() && { lacksWorker: true }),
  };
}

export function queueGauges(statuses: readonly QueueStatus[]): Partial<PluginMetrics> {
  return {
    raft_definition_tasks: samplesOf(
      'queue',
      'state',
      statuses.map(({ name, waiting, running, dead }) => [name, { waiting, running, dead }]),
    ),
    raft_definition_oldest_due_task_seconds: statuses.map(({ name, oldestDueMs }) => ({
      labels: { queue: name },
      value: oldestDueMs / 1000,
    })),
  };
}

/** Takes any row, because one that is no task counts as dead. */
export function describeDead(row: Partial<TaskRow>): NonNullable<QueueStatus['deadExample']> {
  const { id, error } = row;
  const stored = typeof error === 'string' ? storedError(error) : '';
  return {
    id: typeof id === 'string' ? id.slice(0, NAME_LENGTH_MAX).toWellFormed() : '',
    error: flawOf(row) === null ? stored : 'the row is not a task',
  };
}

function count(store: Store, state: TaskRow['state']): number {
  const low = sortKey(state) as string;
  return store.treeOf('state').count(low, low + PREFIX_END);
}

function firstTask(store: Store, state: TaskRow['state']): TaskRow | undefined {
  const low = sortKey(state) as string;
  const row = store.treeOf('state').first(low, low + PREFIX_END);
  return row === undefined ? undefined : decodeTask(row);
}
