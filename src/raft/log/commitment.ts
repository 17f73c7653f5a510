import { sameMember } from '../identity.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { quorumValue } from '../membership/quorum.ts';
import type { RaftState } from '../state.ts';
import { ownMatchIndex } from './durability-rules.ts';
import type { Index } from './entry.ts';

/**
 * The leader's commit rule: an index is committed once a quorum has stored it durably *and its entry is
 * of the leader's own term*; everything before it is then committed with it (paper 5.4.2).
 *
 * Why the term matters (paper, figure 8; `*` marks the leader, the numbers are terms):
 *
 *          (a)      (b)      (c)        (d)      (e)
 *     S1  *1 2      1 2     *1 2 4      1 3     *1 2 4
 *     S2   1 2      1 2      1 2        1 3      1 2 4
 *     S3   1        1        1 2        1 3      1 2 4
 *     S4   1        1        1          1 3      1
 *     S5   1       *1 3      1 3       *1 3      1 3
 *
 * In (c) S1 leads term 4 and has put the 2 on a majority. Were it committed by that count, S5, whose last
 * term 3 is later, could still win S2, S3 and S4 and overwrite it (d). Once an entry of term 4 is on a
 * majority (e), S5 cannot win any more, and the 2 before it is as safe as the 4.
 *
 * Only the durable part of the leader's log counts, as for any follower. A quorum of followers may commit
 * an entry that the leader's own disk does not hold yet (dissertation 10.2.1).
 */
export function quorumCommitIndex(state: RaftState): Index {
  const stored = quorumValue(currentConfiguration(state), (member) => {
    for (const progress of state.progress) {
      if (sameMember(progress.member, member)) return progress.matchIndex;
    }
    return sameMember(member, state.self) ? ownMatchIndex(state) : 0;
  });
  // The entries of the leader's term are exactly those from termStartIndex on.
  return stored >= state.termStartIndex && stored > state.commitIndex ? stored : state.commitIndex;
}
