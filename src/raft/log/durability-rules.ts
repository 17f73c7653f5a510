import { sameMember } from '../identity.ts';
import type { RaftState } from '../state.ts';
import type { Index } from './entry.ts';

/**
 * The rules for what must be durable before a replica sends a vote or an acknowledgement. Other replicas rely
 * on these two messages even after the sender crashes; all other messages can be sent immediately.
 *
 * The rules are evaluated against the durable state each time, and no response is queued behind a write. A
 * completed write, a repeated request and a lost response all lead to the same check, so no order of write
 * completions can make the replica acknowledge something that is not durable.
 */

/**
 * Returns whether this replica's vote in the current term is durable. Only then may the vote be counted or
 * sent to the candidate: it survives a crash, so the replica cannot vote twice in one term (paper 5.2, figure
 * 2).
 */
export function isVoteDurable({ durable, hardState }: RaftState): boolean {
  const { term, votedFor } = durable.hardState;
  return (
    term === hardState.term &&
    votedFor !== null &&
    hardState.votedFor !== null &&
    sameMember(votedFor, hardState.votedFor)
  );
}

/**
 * Returns the highest index that the follower may acknowledge: the log matches the leader's *and* is durable
 * up to it.
 *
 * Returns null while the current term is not durable. A crash would then restart the replica in an older
 * term, where it could vote for a candidate that lacks the entries it acknowledged.
 */
export function acknowledgeableIndex({ durable, hardState, verifiedIndex }: RaftState): Index | null {
  if (durable.hardState.term !== hardState.term) return null;
  return verifiedIndex < durable.index ? verifiedIndex : durable.index;
}

/**
 * Returns the leader's own match index. As with any follower, only durable entries count towards a quorum.
 */
export function ownMatchIndex({ durable }: RaftState): Index {
  return durable.index;
}
