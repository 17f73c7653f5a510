import { Overloaded } from '../../common/errors.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { ProposalBound } from '../../raft/log/proposal.ts';
import type { RaftState } from '../../raft/state.ts';
import { leaderOf } from '../base/leader.ts';

/**
 * Creates the `Overloaded` error for a limit of the Raft core.
 *
 * @param leader - The leader that refused a forwarded command, or null if this replica refused it.
 */
export function overloadedAt(leader: NodeId | null, bound: ProposalBound): Overloaded {
  const why = overloads[bound];
  return new Overloaded(bound, leader === null ? why : `the leader, ${leader}, refused the command: ${why}`);
}

/**
 * Returns whether a leader is known and no leadership transfer is in progress, so that queued proposals can
 * proceed.
 */
export function mayBeProposed(state: RaftState): boolean {
  return state.leadershipTransfer === null && leaderOf(state) !== null;
}

const overloads: Readonly<Record<ProposalBound, string>> = {
  'uncommitted-bytes':
    'too many bytes are appended but not yet committed: a quorum of replicas is not keeping up; wait, then retry',
  'disk-backlog':
    "too many bytes are waiting to be written: this replica's disk is not keeping up; wait, then retry",
  'disk-nearly-full':
    'the disk is nearly full on this replica, or on so many replicas that the rest are not a quorum (see status().disk and the ' +
    'disk-nearly-full event); no commands are accepted until there is space: free some, then retry',
};
