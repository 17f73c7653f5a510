import type { Context } from '../context.ts';
import { emit, send } from '../context.ts';
import type { ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Envelope, JoinAnswer, JoinOutcome, JoinRequest } from '../message.ts';
import { knownBoot } from '../replication/boots.ts';
import { isInContact, isSilent } from '../replication/presence.ts';
import type { RaftState } from '../state.ts';
import { proposeMembership, removeLearner } from './active-change.ts';
import type { Member } from './configuration.ts';
import { isJoint, isMember, isRetired, membersWithId, REPLACES, SERVICE_MEMBER } from './configuration.ts';
import { canLeadAlone, currentConfiguration, leaderContact } from './membership.ts';
import { moveMember } from './moved-member.ts';
import { recordNewcomer } from './newcomer-list.ts';

/**
 * Handles a request to join the cluster.
 *
 * A known id with a new incarnation is a server whose disk was wiped. It has lost its votes and its entries,
 * so Raft must treat it as a different server. The leader readmits it with one joint change that removes the
 * old incarnation and adds the new one. The safety argument of dissertation 4.3 therefore covers it like any
 * other change; see docs/internals/identity.md.
 *
 * The leader infers from silence that the old incarnation is gone. A wrong guess removes a live member but
 * cannot violate safety, because votes are only ever counted against the configuration in effect.
 */
export function handleJoinRequest(
  context: Context,
  envelope: Envelope,
  request: JoinRequest,
  heldAs?: JoinOutcome,
): void {
  const { state } = context;
  const { from } = envelope;
  const isOtherCluster = envelope.clusterId !== null && envelope.clusterId !== state.clusterId;
  const answer = isOtherCluster ? 'other-cluster' : decideJoin(context, from, request, heldAs);
  recordJoinRequest(context, from, request, answer);
  const mayRejoin = answer === 'retired' && request.metadata[SERVICE_MEMBER] === 'true';
  const leader = (mayRejoin ? silentSuccessorOf(state, from) : null) ?? leaderContact(state);
  send(context, from, { kind: 'JoinAnswer', answer, boot: from.boot, leader });
}

/**
 * Returns the member that has replaced a retired server, which may then test whether it runs at that address itself
 * (node/membership/retirement.ts). The configuration is committed, or the answer would not be `retired`.
 */
function silentSuccessorOf(state: RaftState, { id }: ReplicaId): JoinAnswer['leader'] {
  const successors = membersWithId(currentConfiguration(state), id);
  const address = successors[0]?.address;
  const isCertain = successors.every((one) => one.address === address && isSilent(state, one));
  return address !== undefined && isCertain ? { id, address } : null;
}

/**
 * Resumes the readmission of a server whose disk was wiped, if a leader change interrupted it during
 * catch-up. The configuration then lists the server twice: its new incarnation as a learner, and its old,
 * silent one. The learner receives heartbeats and so sends no more join requests, which means that the new
 * leader must restart the replacement itself.
 *
 * If the learner is gone and the old voter is back, as when its volume is mounted again, the learner is removed.
 */
export function resumeReplacement(context: Context): void {
  const { state } = context;
  if (state.change !== null) return;
  const { voters, learners } = currentConfiguration(state);
  for (const learner of learners) {
    // A learner may be a server that rejoined with a wiped disk. Find its old identity, which it is to
    // replace: the member with the same node id and a different incarnation (storage id). That member can
    // also be a learner, if it was demoted in the meantime.
    const predecessor = [...voters, ...learners].find(
      (one) => one.id === learner.id && !sameMember(one, learner),
    );
    if (predecessor === undefined) continue;
    if (voters.includes(predecessor) && isInContact(state, predecessor) && isSilent(state, learner)) {
      removeLearner(context, learner);
      return;
    }
    if (!isSilent(state, predecessor)) continue;
    // Do not let a learner replace its old identity unless the learner is in contact: its disk may have been
    // wiped again since it rejoined.
    if (!isInContact(state, learner)) continue;
    replace(context, learner);
    return;
  }
}

function decideJoin(
  context: Context,
  from: ReplicaId,
  request: JoinRequest,
  heldAs?: JoinOutcome,
): JoinOutcome {
  const { state } = context;
  if (state.role !== 'leader') return 'ask-leader';
  const configuration = currentConfiguration(state);
  if (isMember(configuration, from)) return decideMemberJoin(context, from, request);
  // Decide the join request only if the latest configuration is committed and a quorum has recently confirmed
  // this leader. An uncommitted configuration can still be rolled back, and a deposed leader may have an
  // outdated one. Neither is a safe basis for refusing a node permanently.
  const latest = state.configurations[state.configurations.length - 1];
  const isSettled = latest !== undefined && latest.index <= state.commitIndex && !isJoint(configuration);
  if (!isSettled || !isLeadershipConfirmed(state)) return 'waiting-for-change';
  if (isRetired(configuration, from)) return 'retired';
  const sameIdMembers = membersWithId(configuration, from.id);
  if (sameIdMembers.length === 0) return 'waiting-for-operator';
  if (sameIdMembers.some((member) => isInContact(state, member))) return 'member-is-alive';
  if (state.options.replacement === 'approved') return 'waiting-for-operator';
  if (!sameIdMembers.every((member) => isSilent(state, member))) return 'waiting-for-change';
  if (heldAs !== undefined) return heldAs;
  // Without its mark, the learner of an unfinished move would be taken for one that is meant to stay.
  const replaces = sameIdMembers[0]?.metadata?.[REPLACES];
  const metadata = replaces === undefined ? request.metadata : { ...request.metadata, [REPLACES]: replaces };
  return replace(context, memberOf(from, { ...request, metadata }));
}

/**
 * Decides a join request from an existing member. A member sends one if it receives no heartbeats, because
 * its address changed or it runs from a copy of the data directory, or if the configuration has no metadata
 * for it. Existing metadata is never overwritten, because an operator may have changed it.
 */
function decideMemberJoin(context: Context, from: ReplicaId, request: JoinRequest): JoinOutcome {
  const { state } = context;
  const known = knownBoot(state, from);
  if (known !== null && known.boot !== from.boot) {
    if (isInContact(state, from)) return 'member-is-alive';
    if (!isSilent(state, from)) return 'waiting-for-change';
    if (from.boot < known.boot) return 'boot-went-back';
  }
  const listed = membersWithId(currentConfiguration(state), from.id).find((member) =>
    sameMember(member, from),
  );
  if (listed === undefined) return 'listed';
  const { id, incarnation } = listed;
  if (listed.address !== request.address) moveMember(context, from, request.address);
  else if (listed.metadata === undefined && Object.keys(request.metadata).length > 0) {
    proposeMembership(context, { update: [{ id, incarnation, metadata: request.metadata }] }, null, true);
  }
  return 'listed';
}

function replace(context: Context, by: Member): JoinOutcome {
  const result = proposeMembership(context, { replace: [{ id: by.id, by }] }, null, true);
  if (result.accepted) return 'replacing';
  return result.reason === 'retired' ? 'retired' : 'waiting-for-change';
}

/**
 * Returns whether this leader's configuration includes every change that was committed `electionTimeoutMinMs` ago
 * or earlier, because a quorum has confirmed the leader since then.
 *
 * A later leader may exist nevertheless (election/failover.ts), and that does no harm. A replacement needs a quorum
 * to commit, and a retirement is never undone. `waiting-for-operator` stops a replica that was a member, but one
 * that was added within that time ignores it (node/membership/joining.ts).
 */
function isLeadershipConfirmed(state: RaftState): boolean {
  const { quorumConfirmedAt, now, options } = state;
  if (canLeadAlone(state)) return true;
  return quorumConfirmedAt !== null && now - quorumConfirmedAt < options.electionTimeoutMinMs;
}

function recordJoinRequest(
  context: Context,
  from: ReplicaId,
  request: JoinRequest,
  answer: JoinOutcome,
): void {
  const { state } = context;
  const { address, metadata } = request;
  const member = { id: from.id, incarnation: from.incarnation };
  // Do not list the sender among the nodes that are waiting to join if it is a member in contact at its
  // listed address. Such a member sends a join request only to supply its metadata.
  const isMetadataUpdate =
    Object.keys(metadata).length > 0 && isInContact(state, from) && isListedAt(state, from, address);
  if (answer === 'listed' && isMetadataUpdate) return;
  const known = state.newcomers.find((one) => sameMember(one.member, from));
  if (known === undefined || known.answer !== answer)
    emit(context, { kind: 'newcomer', member, address, answer });
  recordNewcomer(state, {
    member,
    boot: from.boot,
    address,
    metadata,
    heardAt: state.now,
    answer,
    isSilent: false,
  });
}

function isListedAt(state: RaftState, replica: ReplicaId, address: string): boolean {
  const named = membersWithId(currentConfiguration(state), replica.id);
  return named.some((member) => sameMember(member, replica) && member.address === address);
}

function memberOf({ id, incarnation }: ReplicaId, { address, metadata }: JoinRequest): Member {
  return { id, incarnation, address, ...(Object.keys(metadata).length === 0 ? {} : { metadata }) };
}
