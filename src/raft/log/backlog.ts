import type { RaftState } from '../state.ts';
import { memoryBytesAfter } from './log.ts';

/**
 * Returns the size of the write backlog: the entries in issued writes that are not yet durable, plus those
 * queued for the next write. They all occupy memory, in the storage's queue or in the cache, even if the log
 * has been truncated since. So the backlog is computed from two running totals, bytes issued and bytes
 * persisted, and not from log indexes.
 *
 * Both the leader (`proposals.ts`) and the follower (`replication/append-entries.ts`) check the backlog
 * before they append. The flow-control window of one correct leader never fills it, but three things can:
 *
 * - Two fast followers can commit entries without a leader whose disk is slow (dissertation 10.2.1).
 * - A follower with a stalled disk receives more entries from each successive leader.
 * - A peer can ignore flow control.
 */
export function backlogBytes(state: RaftState): number {
  const { issuedBytes, persistedBytes, unissued, log } = state;
  const appendFrom = unissued?.appendFrom ?? null;
  return issuedBytes - persistedBytes + (appendFrom === null ? 0 : memoryBytesAfter(log, appendFrom - 1));
}

/**
 * Returns how many more bytes of entries may be queued for writing to disk. If nothing is queued, any size is
 * accepted, because otherwise an entry larger than `diskBacklogBytesMax` could never be written.
 */
export function backlogCapacity(state: RaftState): number {
  const backlog = backlogBytes(state);
  return backlog === 0 ? Number.POSITIVE_INFINITY : state.options.diskBacklogBytesMax - backlog;
}
