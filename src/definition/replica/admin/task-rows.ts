// An operator gives a queue whole rows, as an export has them, or the arguments of `add`.
import { isDeepStrictEqual } from 'node:util';
import { spellingHint } from '../../../common/did-you-mean.ts';
import { asDecodedData } from '../../base/data.ts';
import { fieldOf, invalidValue } from '../../base/refusals.ts';
import { OPTIONAL_FIELDS, type TaskRow } from '../../declaration/task-row.ts';
import { add } from '../queues/queue-methods.ts';
import type { TaskTable } from '../queues/task-table.ts';

const ARGUMENTS = ['id', 'payload', 'when', 'group'];
/** An import changes none of these, except that it stores a running task as waiting. */
const COMPARED = ['payload', 'group', 'attempts', 'addedAt', 'dueAt', 'order', 'error', 'losses'] as const;
const FIELDS: readonly string[] = ['id', 'state', ...COMPARED, ...OPTIONAL_FIELDS];

const isWholeRow = (row: object): boolean => 'state' in row;

/** A task with a misspelled `payload` would run without one. A handler may have stored further fields, and a correction keeps those. */
export function checkFields({ store }: TaskTable, row: object, stored: object = {}): void {
  const known = isWholeRow(row) ? FIELDS : ARGUMENTS;
  const unknown = Object.keys(row).find((name) => !known.includes(name) && !Object.hasOwn(stored, name));
  if (unknown === undefined) return;
  const hint = spellingHint(unknown, known) || '. Give it an exported row, or { id, payload, when, group }';
  throw invalidValue(fieldOf(store.name, [unknown]), `is no field of a task${hint}`);
}

/** Stores a task whose id is absent. @throws CommandRefused */
export function importTask(table: TaskTable, row: object): void {
  checkFields(table, row);
  const { payload, ...options } = row as TaskRow;
  if (isWholeRow(row)) table.store.put(row, table.parts.database.undo);
  else add(table, payload, options);
}

/** Whether an earlier run of the import may have stored this task, or an export has printed it. @throws CommandRefused */
export function isStoredTask(table: TaskTable, row: object, given: object): boolean {
  checkFields(table, row, given);
  // The queue's own writes keep fields that are undefined.
  const [task, stored] = [row, asDecodedData(given, table.store.name)] as [TaskRow, TaskRow];
  const hasFieldsOf = (other: Partial<TaskRow>, fields: readonly (keyof TaskRow)[]): boolean =>
    fields.every((name) => isDeepStrictEqual(stored[name], other[name]));
  if (!isWholeRow(task)) return hasFieldsOf(task, ['payload', 'group']);
  if (task.next !== undefined && hasFieldsOf(task.next, ['payload', 'group'])) return true;
  return (
    hasFieldsOf(task, COMPARED) &&
    (stored.state === task.state || (task.state === 'running' && stored.state === 'waiting'))
  );
}
