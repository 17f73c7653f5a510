// A worker's round is exempt from the memory guard, because only workers can empty a queue. So each task counts from its `add` on with
// the memory that its attempts can add, and in a shortage an error is cut to what is left of that.
import type { TaskRow } from '../../declaration/task-row.ts';

/** A failure may store this much of its message even in a shortage. */
export const RESERVED_ERROR_BYTES = 64;

/** The size of each field with its name. A claim also lengthens the task's entries in the indexes. */
const BYTES = { claim: 48, startedAt: 20, losses: 10, lost: 15, wait: 12, error: 10 };
const RESERVED_BYTES = Object.values(BYTES).reduce((sum, bytes) => sum + bytes) + RESERVED_ERROR_BYTES;

/** Returns the part of a task's reserve that its row does not take yet. It takes any row. */
export function unusedReserveOf({ claim, startedAt, losses, lost, wait, error }: TaskRow): number {
  let bytes = RESERVED_BYTES;
  if (claim !== undefined) bytes -= BYTES.claim;
  if (startedAt !== undefined) bytes -= BYTES.startedAt;
  if (losses !== undefined) bytes -= BYTES.losses;
  if (lost !== undefined) bytes -= BYTES.lost;
  if (wait !== undefined) bytes -= BYTES.wait;
  if (typeof error === 'string')
    bytes -= BYTES.error + Math.min(Buffer.byteLength(error), RESERVED_ERROR_BYTES);
  return bytes;
}
