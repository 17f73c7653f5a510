import type { QuorumStatus } from '../../common/status/node-status.ts';
import { sameMember } from '../../raft/identity.ts';
import { isVoter, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';
import { knownBoot } from '../../raft/replication/boots.ts';
import type { RaftState } from '../../raft/state.ts';

export const noQuorum: QuorumStatus = { reachable: false, missing: [] };

/**
 * How long contact counts as recent, in maximum election timeouts. Within this time a replica that campaigns
 * gets a message from every live voter, and a follower gets one from its leader.
 */
const CONTACT_WITHIN_TIMEOUTS = 2;

/**
 * Computes the quorum status from recent contact. A follower receives messages only from its leader, so
 * contact with the leader implies a quorum: a leader without one steps down. A leader or a campaigning
 * replica has contact with every live voter. A learner never campaigns, so it has no contact at all once its
 * leader is gone.
 */
export function quorumOf(state: RaftState): QuorumStatus {
  const configuration = currentConfiguration(state);
  const { now, options, self, role, leader, leaderHeardAt, rests } = state;
  const within = CONTACT_WITHIN_TIMEOUTS * options.electionTimeoutMaxMs;
  const isRecent = rests || (leaderHeardAt !== null && now - leaderHeardAt <= within);
  const hasLeaderContact = leader !== null && isRecent;
  if (role === 'follower' && hasLeaderContact) return { reachable: true, missing: [] };
  const heardAt = new Map(
    members(configuration)
      .filter((member) => isVoter(configuration, member))
      .map((member) => [
        member,
        sameMember(member, self) ? now : (knownBoot(state, member)?.heardAt ?? null),
      ]),
  );
  const unreachable = [...heardAt].filter(([, at]) => at === null || now - at > within);
  return {
    reachable: isQuorum(configuration, (member) => !unreachable.some(([one]) => sameMember(one, member))),
    missing: unreachable.map(([{ id }, at]) => ({ id, sinceMs: at === null ? null : now - at })),
  };
}
