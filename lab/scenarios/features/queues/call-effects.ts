// Applies the accepted calls of handlers and operators to the model.

import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import type {
  ChangedTasks,
  ImportedBatch,
  LeaseBatch,
  Stop,
  StoppedTask,
  TaskBatch,
} from '../../../../src/definition/protocol/admin.ts';
import type { ImportedTask, OperatorRequest } from './applied-calls.ts';
import type { Job, Step } from './depot.ts';
import { claimName } from './holdings.ts';
import type { ModelTask, TaskModel } from './task-model.ts';
import type { Verdicts } from './verdicts.ts';

export interface CallSetting {
  readonly model: TaskModel;
  readonly verdicts: Verdicts;
  readonly dateMs: number;
  /** The rows after the entry. */
  readonly rows: ReadonlyMap<string, TaskRow<Job>>;
}

/** @param ownId - The task through which the command was called. */
export function applyStep(
  setting: CallSetting,
  step: Step,
  addedId: string,
  ownId: string | undefined,
): void {
  const { model, dateMs, verdicts } = setting;
  const { tasks, limits } = model.state;
  if (step.do === 'add') {
    const { id, group, when = 0 } = step.options;
    const isRight = id === undefined ? !tasks.has(addedId) : id === addedId;
    verdicts.require(
      'adds-run',
      isRight,
      () => `adding job ${step.job.serial} has returned the id ${addedId}`,
    );
    model.add(addedId, model.newAddition(step.job.serial, group, when, dateMs), addedId === ownId);
  } else if (step.do === 'limit') limits.set(step.group, step.limit);
  else if (step.do === 'clear') for (const id of [...tasks.keys()]) model.delete(id, id === ownId);
  else if (step.do === 'delete') model.delete(step.id, step.id === ownId);
  else if (tasks.has(step.id)) applyPut(setting, step, tasks.get(step.id) as ModelTask, step.id === ownId);
}

function applyPut(
  { model, dateMs, rows }: CallSetting,
  step: Step & { do: 'put' },
  task: ModelTask,
  isOwn: boolean,
): void {
  const { state = task.state, delayMs } = step;
  if (state === 'running') return;
  // A dead task that is stored as waiting keeps a date that lies ahead, even if the queue has chosen it.
  const keptMs = task.state === 'dead' && state === 'waiting' ? (rows.get(task.id)?.dueAt ?? 0) : 0;
  const dueMs = delayMs === undefined ? keptMs : dateMs + delayMs;
  model.put(task, state, dueMs > dateMs ? dueMs : null, isOwn);
}

export function applyOperator(
  setting: CallSetting,
  request: Exclude<OperatorRequest, LeaseBatch>,
  answer: unknown,
): void {
  const { paused } = setting.model.state;
  if (request.action === 'import') {
    const { added, equal, differing } = answer as ImportedBatch;
    for (const row of request.rows.slice(0, added + equal + differing)) applyImport(setting, row);
  } else if (request.action === 'pause-tasks') paused.add(request.group);
  else if (request.action === 'resume-tasks') paused.delete(request.group);
  else if (request.action === 'stop-task') applyStop(setting, request, answer as StoppedTask);
  else applyBatch(setting, request as TaskBatch, answer as ChangedTasks);
}

function applyStop({ model, verdicts, rows }: CallSetting, { id, token }: Stop, answer: StoppedTask): void {
  const isRunning = model.isRunning(id, token);
  verdicts.require(
    'stops-obeyed',
    answer.isChange === isRunning && answer.state === (rows.get(id)?.state ?? null),
    () =>
      `the stop of ${claimName(id, token)}, which ${isRunning ? 'lasts' : 'is over'}, has answered ${JSON.stringify(answer)}`,
  );
  if (isRunning) model.put(model.state.tasks.get(id) as ModelTask, 'dead', null, false);
}

function applyImport({ model, dateMs }: CallSetting, row: ImportedTask): void {
  const { id, payload, group } = row;
  const { tasks } = model.state;
  if (tasks.has(id)) return;
  if ('state' in row)
    tasks.set(id, {
      id,
      serial: payload.serial,
      group,
      state: row.state === 'dead' ? 'dead' : 'waiting',
      attempts: row.attempts,
      stage: 'used',
      isOwed: true,
      place: null,
      addedMs: row.addedAt,
      notBeforeMs: row.dueAt > dateMs ? row.dueAt : null,
    });
  else model.add(id, model.newAddition(payload.serial, group, row.when ?? 0, dateMs));
}

/** A batch may end early, so the rows show which of the selected tasks it has reached. */
function applyBatch(
  { model, verdicts, dateMs, rows }: CallSetting,
  batch: TaskBatch,
  answer: ChangedTasks,
): void {
  const selected = [...model.state.tasks.values()].filter(
    ({ id, group, state }) => state === 'dead' && (batch.id ?? id) === id && (batch.group ?? group) === group,
  );
  const changed = selected.filter(({ id }) => rows.get(id)?.state !== 'dead');
  verdicts.require(
    'tasks-kept',
    changed.length === answer.changed && (answer.next !== null || changed.length === selected.length),
    () =>
      `${batch.action} has changed ${changed.length} of ${selected.length} tasks, and counted ${answer.changed}`,
  );
  // The tasks that one batch retries get their places in the order of their ids.
  for (const { id, serial, group } of changed.toSorted((a, b) => (a.id < b.id ? -1 : 1)))
    if (batch.action === 'delete-tasks') model.delete(id);
    else model.add(id, model.newAddition(serial, group, 0, dateMs));
}
