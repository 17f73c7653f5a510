// An operator retries or deletes dead tasks in batches, each of which is one entry and continues after the key of the one before.
// A member keeps nothing between two batches. A batch can be repeated after a lost answer: a task that it has retried is no longer
// dead, or has died again with a token above `tokenMax`.
import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import { claimOf, flawOf, type TaskRow } from '../../declaration/task-row.ts';
import type { ChangedTasks, DeadTasks, KeyParts, TaskBatch, TaskSurvey } from '../../protocol/admin.ts';
import type { Pages, SurveyStep } from '../../protocol/inspection.ts';
import { decodeTask, glanceAtTask } from '../../protocol/stored-task.ts';
import { SurveyTotals } from '../../protocol/survey-totals.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import { add } from '../queues/queue-methods.ts';
import { describeDead } from '../queues/queue-status.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { partsOf } from './selection.ts';
import { findQueue, type Tables } from './visible-tables.ts';

type Entry = readonly [entry: string, row: string];

/** A batch, or a step of a survey, examines no more than this, so that it takes about one slice. */
const STEP = { rowsMax: 500, bytesMax: 256 * 1024 };
/** A read that skips the payloads can examine this much in that time. */
export const SCAN = { rowsMax: 4000, bytesMax: 4 * 2 ** 20 };
/** An entry needs at most this much for a task besides its row and its key. */
const WRITE_BYTES = 32;
/** In the index `state`, the entry of a dead task is this text and the sort key of its row. */
const DEAD = `${sortKey(['dead'])}\0`;

export function isTaskBatch(request: object): request is TaskBatch {
  const { action } = request as TaskBatch;
  return action === 'retry-tasks' || action === 'delete-tasks';
}

/** Examines the dead tasks that follow the key `after`. @throws InvalidOptions */
export function surveyStep(queues: Tables, request: Parameters<Pages['survey']>[0]): SurveyStep {
  const index = findQueue(queues, request.table).store.treeOf('state');
  const { step, isLast } = stepOf(index.entries(...rangeOf(request, request.after)), SCAN);
  return { ...surveyOf(step, request, index.count(DEAD, DEAD + PREFIX_END)), next: nextOf(step, isLast) };
}

/** The command line of 0.13.0 asks for all steps in one call. Later writes do not affect the answer. @throws InvalidOptions */
export function surveyDeadTasks(queues: Tables, selection: DeadTasks): Iterable<TaskSurvey> {
  const index = findQueue(queues, selection.table).store.treeOf('state').clone();
  const entries = index.entries(...rangeOf(selection));
  return surveysOf(entries, selection, index.count(DEAD, DEAD + PREFIX_END));
}

/** Retries or deletes the matching tasks among the next dead ones. The caller is within `Database.atomically`. */
export function changeDeadTasks(queues: Tables, batch: TaskBatch): ChangedTasks {
  const queue = findQueue(queues, batch.table);
  const entries = queue.store.treeOf('state').entries(...rangeOf(batch, batch.after));
  const { step, isLast } = stepOf(entries, {
    ...STEP,
    bytesMax: Math.min(STEP.bytesMax, queue.entryBytesMax / 4),
  });
  const counts = { changed: 0, skipped: 0 };
  for (const [entry, row] of step) {
    const [key, task] = [entry.slice(DEAD.length), decodeTask(row)];
    if (!matches(task, batch)) continue;
    const isChanged =
      batch.action === 'delete-tasks'
        ? queue.store.write(key, undefined, queues.database.undo)
        : retry(queues, queue, key, task);
    counts[isChanged ? 'changed' : 'skipped'] += 1;
  }
  return { ...counts, next: nextOf(step, isLast) };
}

const nextOf = (step: readonly Entry[], isLast: boolean): KeyParts | null =>
  isLast ? null : partsOf((step.at(-1) as Entry)[0].slice(DEAD.length));

/** Adds the task again, with all its attempts. Returns false for a row that the queue does not take. */
function retry({ database }: Tables, queue: TaskTable, key: string, task: TaskRow): boolean {
  const { id, payload, group, state } = task;
  if (flawOf(task) !== null || state !== 'dead' || sortKey(id) !== key) return false;
  try {
    database.atomically(() => add(queue, payload, { id, group }));
    return true;
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    database.shared.writeFailure = null;
    return false;
  }
}

function* surveysOf(entries: Iterator<Entry>, selection: DeadTasks, dead: number): Generator<TaskSurvey> {
  const totals = new SurveyTotals();
  for (;;) {
    const { step, isLast } = stepOf(entries, STEP);
    totals.add(surveyOf(step, selection, dead));
    yield totals.result(isLast);
    if (isLast) return;
  }
}

function surveyOf(step: readonly Entry[], selection: DeadTasks, dead: number): TaskSurvey {
  const tasks = step.map(([, row]) => glanceAtTask(row)).filter((task) => matches(task, selection));
  const errors = new Map<string, { error: string; id: string; count: number }>();
  for (const one of tasks.map(describeDead)) errors.getOrInsert(one.error, { ...one, count: 0 }).count += 1;
  const tokenMax = tasks.reduce((max, task) => Math.max(max, tokenOf(task)), 0);
  return { dead, examined: step.length, matching: tasks.length, tokenMax, errors: [...errors.values()] };
}

/** Takes the next entries, and at least one unless none is left. */
function stepOf(
  entries: Iterator<Entry>,
  { rowsMax, bytesMax }: typeof STEP,
): { step: Entry[]; isLast: boolean } {
  const step: Entry[] = [];
  for (let bytes = 0; step.length < rowsMax && bytes < bytesMax;) {
    const { done, value } = entries.next();
    if (done) return { step, isLast: true };
    step.push(value);
    bytes += value[0].length + value[1].length + WRITE_BYTES;
  }
  return { step, isLast: false };
}

export function matches(task: TaskRow, { group, error, tokenMax = Infinity }: DeadTasks): boolean {
  return (
    (group === undefined || task.group === group) &&
    (error === undefined || describeDead(task).error.includes(error)) &&
    tokenOf(task) <= tokenMax
  );
}

const tokenOf = (task: TaskRow): number => (flawOf(task) === null ? (claimOf(task)?.token ?? 0) : 0);

/** Returns the range of the index `state` that is left to examine. @throws InvalidOptions */
function rangeOf({ id }: DeadTasks, after?: KeyParts): [from: string, to: string] {
  const [only, last] = [id, after].map((key) => {
    const text = key === undefined ? undefined : sortKey(key);
    if (text === null) throw new InvalidOptions(['a key must be a string, a number or a list of those']);
    return text;
  });
  const from = DEAD + (last === undefined ? (only ?? '') : `${last}\0`);
  return [from, DEAD + (only === undefined ? PREFIX_END : `${only}\0`)];
}
