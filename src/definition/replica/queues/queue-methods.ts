import { CommandRefused } from '../../../common/errors.ts';
import { isIntegerIn } from '../../../raft/option-validation.ts';
import { invalidValue } from '../../base/refusals.ts';
import { A_NAME, isName, type TaskRow } from '../../declaration/task-row.ts';
import { needsWrites } from '../leases/tokens.ts';
import { readOptions } from './additions.ts';
import type { TaskTable } from './task-table.ts';

// The methods that a queue has beside those of a table. `Queue` describes them.

/** The orders of one entry begin above those of all earlier ones, even if a leader of 0.13.0 has added and deleted tasks. */
const ORDERS_PER_ENTRY = 2 ** 20;

export function add(table: TaskTable, payload: unknown, options: unknown = {}): string {
  checkWritable(table, 'add');
  const stamp = table.parts.leader().newStamp();
  const { id, group, dueAt } = readOptions(table.store.name, options, stamp);
  const latest = Math.max((table.parts.running()?.index ?? 0) * ORDERS_PER_ENTRY, table.turns.orderMax);
  // After some billions of entries, the orders are so large that adding one would not change them.
  const order = latest + Math.max(1, latest * Number.EPSILON);
  table.add(id, { payload, group, addedAt: stamp.time, dueAt, order });
  return id;
}

export function current(table: TaskTable): TaskRow {
  const { name } = table.store;
  const [queue, id] = table.parts.running()?.origin.task ?? [];
  const task = queue === name ? table.get(id as string) : undefined;
  if (task !== undefined) return task;
  throw new CommandRefused(`this command needs a task of ${name}. Call it through bind(task)`, {
    reason: 'task-required',
  });
}

export function setConcurrency(table: TaskTable, group: unknown, limit: unknown): void {
  const { store, settings } = table;
  checkWritable(table, 'setConcurrency');
  if (!isName(group)) throw invalidValue(`${store.name}.group`, `must be ${A_NAME}`);
  if (limit !== undefined && !isIntegerIn(limit, 0, settings.ordered ? 1 : undefined)) {
    const expected = settings.ordered ? '0 or 1 in an ordered queue' : 'an integer that is not negative';
    throw invalidValue(`${store.name}.concurrency`, `must be ${expected}, or undefined`);
  }
  table.limits.setLimit(group, limit as number | undefined);
}

function checkWritable({ store, parts }: TaskTable, method: string): void {
  const { mode, journal } = parts.database.shared;
  if (mode === 'reading')
    throw new TypeError(`only a running command, timer or migration may change ${store.name}`);
  // Replicas that replay commands would each read another date.
  if (journal === null) throw needsWrites(`${store.name}.${method}`);
}
