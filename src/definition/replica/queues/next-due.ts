import type { NextDue, Stopped } from '../../protocol/queues.ts';
import type { TaskTable } from './task-table.ts';

const AT_ONCE = [0, 0] as const;

/** Answers the watch of a worker. The worker of one group learns no id of another. */
export function nextDue(
  table: TaskTable,
  group: string | undefined,
  hasLease: (id: number) => boolean,
): NextDue {
  const stopped = table.stopped.list(group).map(({ id, token, lease }): Stopped => [id, token, lease]);
  // A leader of 0.13.0 leaves the stopped claims of a lease behind, and only a round deletes them.
  const dates = table.stopped.leases().every(hasLease) ? datesOf(table, group) : AT_ONCE;
  return stopped.length === 0 ? dates : [...(dates ?? ([Infinity, 0] as const)), stopped];
}

function datesOf(
  { turns, retryMsMax }: TaskTable,
  group: string | undefined,
): readonly [number, number] | null {
  const { isReady, fromMs, suspectMs, lastRetryMs } = turns.outlook(group);
  if (isReady) return AT_ONCE;
  const firstMs = Math.min(fromMs, suspectMs);
  return firstMs === Infinity ? null : [firstMs, Math.max(0, lastRetryMs) - retryMsMax];
}
