// Formats the tasks of a queue for the message and the report of a failure.
import type { Queue } from '../../../src/definition/declaration/queue.ts';
import type { TaskRow } from '../../../src/definition/declaration/task-row.ts';
import type { RoundAnswer } from '../../../src/definition/protocol/queues.ts';
import { decodeTask } from '../../../src/definition/protocol/stored-task.ts';
import type { DefinedHooks } from '../../../src/definition/replica/plugin/internals.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { printBriefly } from './print.ts';

const TASKS_SHOWN = 5;
const STATES = ['dead', 'waiting', 'running'] as const;

const nameOf = ({ id, payload }: TaskRow): string => `${printBriefly(id)} with ${printBriefly(payload)}`;

/** For example `claimed 'a' with { to: 'ada' }`. */
export function describeClaims([, , tasks]: RoundAnswer): string {
  if (tasks.length === 0) return 'claimed no task';
  const shown = tasks
    .slice(0, TASKS_SHOWN)
    .map((row) => nameOf(decodeTask(Buffer.from(row).toString('latin1'))));
  const more = tasks.length > TASKS_SHOWN ? [`and ${formatCount(tasks.length - TASKS_SHOWN)} more`] : [];
  return `claimed ${[...shown, ...more].join(', ')}`;
}

/** Returns a line for each of the first tasks in each state and queue. */
export function describeTasksLeft({ queues, database }: DefinedHooks): string[] {
  return [...queues.keys()].flatMap((name) => {
    const queue = Reflect.get(database.tables as object, name) as Queue;
    return STATES.flatMap((state) => {
      const tasks = queue.list({ index: 'state', prefix: [state], limit: TASKS_SHOWN + 1 });
      const lines = tasks.slice(0, TASKS_SHOWN).map((task) => {
        const error = task.error === undefined ? '' : `: ${task.error}`;
        return `${name}: ${nameOf(task)} is ${state} after ${formatCounted(task.attempts, 'attempt')}${error}`;
      });
      return tasks.length > TASKS_SHOWN ? [...lines, `${name}: more tasks are ${state}`] : lines;
    });
  });
}
