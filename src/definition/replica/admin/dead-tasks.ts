// An operator retries or deletes dead tasks in batches, each of which is one entry and continues after the key of the one before.
// A member keeps nothing between two batches. A batch can be repeated after a lost answer: a task that it has retried is no longer
// dead, or has died again with a token above `tokenMax`.
import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import { claimOf, flawOf, type TaskRow } from '../../declaration/task-row.ts';
import {
  type ChangedTasks,
  type DeadTasks,
  EXAMPLES_MAX,
  type KeyParts,
  type TaskBatch,
  type TaskSurvey,
} from '../../protocol/admin.ts';
import { decodeTask } from '../../protocol/stored-task.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import { add } from '../queues/queue-methods.ts';
import { describeDead } from '../queues/queue-status.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { partsOf } from './selection.ts';
import { findQueue, type Tables } from './visible-tables.ts';

type Entry = readonly [entry: string, row: string];

/** A batch, or a step of a survey, examines no more than this, so that it takes about one slice. */
const STEP = { rowsMax: 500, bytesMax: 256 * 1024 };
/** An entry needs at most this much for a task besides its row and its key. */
const WRITE_BYTES = 32;
/** Errors can all differ, as when they hold an id. A survey counts only those that it meets first. */
const ERRORS_MAX = 1000;
/** In the index `state`, the entry of a dead task is this text and the sort key of its row. */
const DEAD = `${sortKey(['dead'])}\0`;

export function isTaskBatch(request: object): request is TaskBatch {
  const { action } = request as TaskBatch;
  return action === 'retry-tasks' || action === 'delete-tasks';
}

/** Later writes do not affect the answer. @throws InvalidOptions */
export function surveyDeadTasks(queues: Tables, selection: DeadTasks): Iterable<TaskSurvey> {
  const index = findQueue(queues, selection.table).store.treeOf('state').clone();
  const entries = index.entries(...rangeOf(selection));
  return surveysOf(entries, selection, index.count(DEAD, DEAD + PREFIX_END));
}

/** Retries or deletes the matching tasks among the next dead ones. The caller is within `Database.atomically`. */
export function changeDeadTasks(queues: Tables, batch: TaskBatch): ChangedTasks {
  const queue = findQueue(queues, batch.table);
  const entries = queue.store.treeOf('state').entries(...rangeOf(batch, batch.after));
  const { step, isLast } = stepOf(entries, Math.min(STEP.bytesMax, queue.entryBytesMax / 4));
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
  return { ...counts, next: isLast ? null : partsOf((step.at(-1) as Entry)[0].slice(DEAD.length)) };
}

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
  const totals = { dead, examined: 0, matching: 0, tokenMax: 0 };
  const errors = new Map<string, { error: string; id: string; count: number }>();
  const count = (task: TaskRow): void => {
    const described = describeDead(task);
    totals.matching += 1;
    totals.tokenMax = Math.max(totals.tokenMax, tokenOf(task));
    const known = errors.get(described.error);
    if (known !== undefined) known.count += 1;
    else if (errors.size < ERRORS_MAX) errors.set(described.error, { ...described, count: 1 });
  };
  for (;;) {
    const { step, isLast } = stepOf(entries, STEP.bytesMax);
    const tasks = step.map(([, row]) => decodeTask(row));
    for (const task of tasks) if (matches(task, selection)) count(task);
    totals.examined += step.length;
    if (isLast) break;
    yield { ...totals, errors: [] };
  }
  const frequent = [...errors.values()].sort((a, b) => b.count - a.count).slice(0, EXAMPLES_MAX);
  yield { ...totals, errors: frequent };
}

/** Takes the next entries, and at least one unless none is left. */
function stepOf(entries: Iterator<Entry>, bytesMax: number): { step: Entry[]; isLast: boolean } {
  const step: Entry[] = [];
  for (let bytes = 0; step.length < STEP.rowsMax && bytes < bytesMax;) {
    const { done, value } = entries.next();
    if (done) return { step, isLast: true };
    step.push(value);
    bytes += value[0].length + value[1].length + WRITE_BYTES;
  }
  return { step, isLast: false };
}

function matches(task: TaskRow, { group, error, tokenMax = Infinity }: DeadTasks): boolean {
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
