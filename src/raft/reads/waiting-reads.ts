import type { Context } from '../context.ts';
import { nextRequestId } from '../context.ts';
import type { RequestId } from '../identity.ts';
import type { RaftState } from '../state.ts';
import { stampNow } from './freshness.ts';

/**
 * Maintains the list of pending reads and the ReadIndexRequest in flight for them, as reads are added or
 * cancelled and as the leader changes. The rules for granting a read are in read-index.ts.
 */

export function requestRead(context: Context, lease: boolean): RequestId {
  const { state } = context;
  const readId = nextRequestId(state);
  state.reads.push({ readId, asker: null, lease, round: nextRound(state), stamp: stampNow(state) });
  return readId;
}

/** Removes a pending local read whose result is no longer needed. */
export function cancelRead(state: RaftState, readId: RequestId): void {
  const at = state.reads.findIndex(
    (read) =>
      read.asker === null && read.readId.boot === readId.boot && read.readId.sequence === readId.sequence,
  );
  if (at < 0) return;
  state.reads.splice(at, 1);
  // If the ReadIndexRequest in flight covers no remaining read, abandon it so that later reads need not wait
  // for its response.
  const { asked, reads } = state;
  if (asked !== null && reads.every((read) => read.readId.sequence > asked.readId.sequence))
    state.asked = null;
}

/**
 * Marks the ReadIndexRequest in flight for resending if it has been unanswered for a heartbeat interval.
 * Called on each heartbeat from the leader.
 */
export function markReadIndexOverdue({ asked, now, options }: RaftState): void {
  if (asked !== null && now - asked.askedAt >= options.heartbeatIntervalMs) asked.overdue = true;
}

/**
 * Drops the reads of other replicas when the leader steps down; they will ask the next leader. Local reads
 * remain pending.
 */
export function resetReadsOnStepDown(state: RaftState): void {
  state.reads = state.reads.filter(({ asker }) => asker === null);
  for (const read of state.reads) read.round = null;
}

/** Makes a new leader confirm its own pending reads, which it had previously sent to the old leader. */
export function resetReadsOnElection(state: RaftState): void {
  state.asked = null;
  for (const read of state.reads) read.round = nextRound(state);
}

/**
 * Returns the leader's next heartbeat round, which is certain to be sent after any read requested so far.
 * Returns null on other replicas.
 */
export function nextRound({ role, lastRound }: RaftState): number | null {
  return role === 'leader' ? lastRound + 1 : null;
}
