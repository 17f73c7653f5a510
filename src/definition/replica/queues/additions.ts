// After `add`, an attempt begins with that id and that payload.
import { types } from 'node:util';
import { isOptions, unknownOptions } from '../../../raft/option-validation.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import { invalidValue } from '../../base/refusals.ts';
import { looksLikeTimestamp } from '../../base/slips.ts';
import type { AddOptions } from '../../declaration/queue.ts';
import { A_NAME, type Addition, isName, type TaskRow, without } from '../../declaration/task-row.ts';

const DELAY_MS_MAX = 2 ** 51;

/** Returns the id, the group and the date that the options of an `add` stand for. @throws CommandRefused */
export function readOptions(
  queue: string,
  options: unknown,
  { time, seed }: Stamp,
): Pick<TaskRow, 'id' | 'group' | 'dueAt'> {
  if (!isOptions(options) || unknownOptions(options, ['id', 'when', 'group']).length > 0)
    throw invalidValue(`${queue}.add`, 'takes only the options id, when and group');
  const { id = uuidOf(seed), when = 0, group } = options as AddOptions;
  const dueAt = dateOf(`${queue}.when`, when, time);
  if (!isName(id)) throw invalidValue(`${queue}.id`, `must be ${A_NAME}`);
  if (group !== undefined && !isName(group)) throw invalidValue(`${queue}.group`, `must be ${A_NAME}`);
  return { id, group, dueAt };
}

export function newTask(id: string, { payload, group, addedAt, dueAt, order }: Addition): TaskRow {
  return { id, state: 'waiting', payload, group, attempts: 0, addedAt, dueAt, order };
}

/** Returns what an `add` makes of the stored task with its id. */
export function afterAdd(
  id: string,
  stored: TaskRow | undefined,
  addition: Addition,
  isOrdered: boolean,
): TaskRow {
  const { payload, group, addedAt, dueAt } = addition;
  if (stored?.state === 'running') {
    const { next = addition } = stored;
    return { ...stored, next: next.group === group ? { ...next, payload } : addition };
  }
  // With another group it is a new task, because the workers and the order of the former group have no claim to it.
  if (stored === undefined || stored.group !== group) return newTask(id, addition);
  // The task loses its claim, because a late success of the former payload must not delete the new one.
  if (stored.state === 'waiting') return { ...without(stored, 'claim', 'next'), payload };
  if (!isOrdered || group === undefined) return newTask(id, addition);
  // A dead task has held up its ordered group, and keeps its place there.
  const place = { addedAt: stored.addedAt, order: stored.order };
  return { ...newTask(id, { ...addition, ...place }), wait: dueAt > addedAt ? 'date' : 'turn' };
}

function dateOf(field: string, when: unknown, nowMs: number): number {
  if (types.isDate(when) && !Number.isNaN(when.getTime())) return Math.max(nowMs, when.getTime());
  if (typeof when !== 'number' || !(Math.abs(when) <= DELAY_MS_MAX))
    throw invalidValue(field, 'must be a number of milliseconds, or a valid Date');
  if (looksLikeTimestamp(when))
    throw invalidValue(field, 'looks like a timestamp, but a number is a delay. Pass `new Date(timestamp)`');
  return nowMs + Math.max(0, Math.ceil(when));
}

/** Formats random hexadecimal digits as a UUID of version 4. */
function uuidOf(hex: string): string {
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}
