import type { Index } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';
import { quorumOf } from '../observing/quorum-status.ts';
import { type StartupStatus, whyNoLeader } from './why-no-leader.ts';

/**
 * Explains why reads are not being granted, for error messages. `state` is null while the storage is being
 * reopened.
 */
export function whyReadsWait(state: RaftState | null, startup: StartupStatus): string {
  if (state === null) return 'the storage is being reopened';
  if (state.leader === null) return `no leader is known: ${whyNoLeader(state, startup)}`;
  if (state.role !== 'leader') return `the leader, ${state.leader.id}, has not answered`;
  const missing = quorumOf(state).missing.map(({ id }) => id);
  if (missing.length > 0) return `this leader has no response from ${missing.join(', ')}`;
  return state.commitIndex < state.termStartIndex
    ? 'this leader has not committed an entry of its own term yet'
    : 'this leader is waiting for heartbeat responses';
}

/**
 * Explains why proposals are not being committed. Returns null if a leader is known and a quorum is
 * reachable; the proposals are then waiting for something else, such as `apply`.
 */
export function whyProposalsWait(state: RaftState | null, startup: StartupStatus): string | null {
  const isDecided = state !== null && state.leader !== null && quorumOf(state).reachable;
  return isDecided ? null : whyReadsWait(state, startup);
}

/**
 * Explains why this replica cannot reach a granted read index until its disk has free space again. Returns
 * null if it can reach the index.
 */
export function whyNotAnswered({ stall, log }: RaftState, index: Index): string | null {
  if (!stall.diskNearlyFull || index <= log.lastIndex) return null;
  return `its disk is nearly full, so it accepts no entries and lacks those after ${log.lastIndex}; try another replica`;
}
