import type { Context } from '../context.ts';
import { emit } from '../context.ts';
import type { MemberId, NodeId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import type { RaftState } from '../state.ts';
import type { Configuration } from './configuration.ts';
import { emptyConfiguration, isJoint, isMember, isVoter, members, membersWithId } from './configuration.ts';
import { markAdmitted } from './newcomer-list.ts';

/**
 * Returns the configuration in effect: the latest one in the log, whether or not it is committed
 * (dissertation 4.1).
 */
export function currentConfiguration(state: RaftState): Configuration {
  return state.configurations[state.configurations.length - 1]?.configuration ?? emptyConfiguration;
}

/**
 * Returns whether this replica may start an election. Its id and incarnation must be a voter in its latest
 * configuration, or in the previous one while the latest is not known to be committed. The second case is
 * needed because the replica may be the only one that has the latest configuration (dissertation 4.2.2,
 * figure 4.6).
 *
 * For example, in a cluster of A and B, the leader B removes itself:
 *
 *     A   C_old,new                 needs B's vote, but B's log is longer
 *     B   C_old,new  C_new = {A}    crashed before it sent C_new
 *
 * B must be elected once more, counting only A's vote, so that A receives C_new.
 *
 * A replica that has lost entries it may have acknowledged never campaigns (replication/damage.ts).
 */
export function mayCampaign(state: RaftState): boolean {
  if (state.hardState.missing !== undefined) return false;
  if (selfIsVoter(state)) return true;
  const latest = state.configurations[state.configurations.length - 1];
  const before = state.configurations[state.configurations.length - 2];
  if (latest === undefined || before === undefined || latest.index <= state.commitIndex) return false;
  return isVoter(before.configuration, state.self);
}

export function selfIsVoter(state: RaftState): boolean {
  return isVoter(currentConfiguration(state), state.self);
}

/** Returns whether this replica is the only voter in the current configuration. */
export function selfIsSoleVoter(state: RaftState): boolean {
  const { voters, outgoing } = currentConfiguration(state);
  const isSelf = (member: MemberId): boolean => sameMember(member, state.self);
  return voters.length > 0 && voters.every(isSelf) && outgoing.every(isSelf);
}

/**
 * Returns whether this replica is the only voter and may campaign at once, because no other leader can still
 * be relying on its vote hold-off (its promise not to vote for a while after a heartbeat). That is true if
 * none of its configurations lists another voter, or if the latest one is committed, because a leader that
 * removed itself steps down at that point. Before the commit, this situation is possible:
 *
 *     a  C_old,new  C_new = {b}    is no longer a voter, but still leads and relies on b's hold-off
 *     b  C_old,new  C_new = {b}    is the only voter, but must still honour the hold-off
 */
export function canLeadAlone(state: RaftState): boolean {
  const latest = state.configurations[state.configurations.length - 1];
  if (latest === undefined || !selfIsSoleVoter(state)) return false;
  const isSelf = (member: MemberId): boolean => sameMember(member, state.self);
  return (
    latest.index <= state.commitIndex ||
    state.configurations.every(
      ({ configuration: { voters, outgoing } }) => voters.every(isSelf) && outgoing.every(isSelf),
    )
  );
}

/**
 * Returns the configuration in effect after the entry at `index`, which must not be below the compaction
 * point.
 */
export function configurationAt(state: RaftState, index: Index): Configuration {
  let found = emptyConfiguration;
  for (const one of state.configurations) {
    if (one.index > index) break;
    found = one.configuration;
  }
  return found;
}

/**
 * Processes each configuration that became committed when the commit index advanced from `from`: records
 * whether it makes this replica a member, and marks the joining nodes that it lists as admitted.
 */
export function onConfigurationsCommitted(state: RaftState, from: Index): void {
  for (const { index, configuration } of state.configurations) {
    if (index <= from || index > state.commitIndex) continue;
    if (isEstablishedMember(configuration, state.self)) state.wasMember = true;
    markAdmitted(state, configuration);
  }
}

/**
 * Returns whether `self` is a full member of the configuration, and not a provisional one. Two kinds of
 * member are provisional: a learner that rejoined with a wiped disk and is waiting to replace its old
 * identity, and a member that a joint configuration adds, since that change can be aborted. If a provisional
 * member is dropped, it does not count as removed, and asks to join again.
 */
export function isEstablishedMember(configuration: Configuration, self: MemberId): boolean {
  if (isJoint(configuration)) return configuration.outgoing.some((one) => sameMember(one, self));
  return isMember(configuration, self) && membersWithId(configuration, self.id).length === 1;
}

/**
 * Returns the id and address of the known leader, or null if no leader is known or the configuration does not
 * list it.
 */
export function leaderContact(state: RaftState): { readonly id: NodeId; readonly address: string } | null {
  const { leader } = state;
  if (leader === null) return null;
  const listed = members(currentConfiguration(state)).find((one) => sameMember(one, leader));
  return listed === undefined ? null : { id: listed.id, address: listed.address };
}

/**
 * Records that this replica was removed. Only a leader that commits its own removal can know this from its
 * log.
 *
 * A follower's log may end with its removal only because later entries have not arrived: its leader may have
 * died, and it may have been added again since. No length of silence rules that out. So a removed follower
 * times out as usual, sends a join request, and learns its status from the current leader (newcomers.ts).
 */
export function markRemoved(context: Context, configuration: Configuration): void {
  const { state } = context;
  if (state.removed) return;
  state.removed = true;
  emit(context, { kind: 'removed', configuration });
}
