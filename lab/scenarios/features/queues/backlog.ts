import type { QueueHistory } from './queue-history.ts';
import { DELAY_MS_MAX } from './step-source.ts';
import { describe, type ModelTask } from './task-model.ts';

const RETRY_WAITS_MS_MAX = 300_000;

/** Describes the tasks that must still succeed or die, and the stopped claims that must still end. */
export function backlogOf({ model, rows }: QueueHistory, dateMs: number): string[] {
  const farMs = dateMs + 2 * DELAY_MS_MAX;
  // A task that a user has dated by a clock that was ahead waits for that date. A retry does so only if the date is near.
  const waitsLong = ({ id, stage, notBeforeMs }: ModelTask): boolean => {
    const dueAt = rows.get(id)?.dueAt ?? 0;
    return (
      dueAt > farMs && (notBeforeMs !== null || (stage === 'used' && dueAt <= dateMs + RETRY_WAITS_MS_MAX))
    );
  };
  const holdsUp = (task: ModelTask): boolean =>
    task.state === 'dead' || (task.stage !== 'delayed' && waitsLong(task));
  const isBlocked = (group: string | undefined): boolean =>
    model.isPaused(group) ||
    model.limitOf(group) === 0 ||
    (model.settings.ordered && group !== undefined && model.tasksOf(group).some(holdsUp));
  const tasks = [...model.state.tasks.values()].filter(
    (task) =>
      task.state === 'running' || (task.state === 'waiting' && !waitsLong(task) && !isBlocked(task.group)),
  );
  // A task that is stuck in its attempt may be what holds up the others.
  tasks.sort((a, b) => Number(b.state === 'running') - Number(a.state === 'running'));
  return [
    ...tasks.map(describe),
    ...model.state.stopped.keys().map((id) => `the stopped claim of the task ${id}`),
  ];
}
