import type { NamedMember, RequestedChange, RequestedMember } from '../../common/requests/membership.ts';
import type { NodeId } from '../../raft/identity.ts';
import { isMember, isVoter, type Member, membersWithId } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type {
  AddedMember,
  MembershipChange,
  MembershipRefusal,
} from '../../raft/membership/membership-change.ts';
import type { Newcomer } from '../../raft/membership/state.ts';
import type { RaftState } from '../../raft/state.ts';

export type ResolvedChange =
  | { readonly change: MembershipChange }
  /** The servers whose join request has not arrived yet. */
  | { readonly missing: readonly NodeId[] }
  | { readonly refused: MembershipRefusal; readonly why: string };

/** Fills in the incarnation and address of each new member from the recent join requests. */
export function resolveChange(requested: RequestedChange, state: RaftState): ResolvedChange {
  const configuration = currentConfiguration(state);
  const missing: RequestedMember[] = [];
  const resolve = (member: RequestedMember): Member | null => {
    const found = memberOf(member, state);
    if (found === null) missing.push(member);
    return found;
  };
  const { add, replace, promote, demote, remove, update } = requested;
  const added: AddedMember[] = [];
  for (const { role, ...member } of add ?? []) {
    const listed = membersWithId(configuration, member.id);
    // Adding an existing learner as a voter is allowed, so that an interrupted membership change that left
    // the learner behind can be repeated.
    const isDone = role === 'learner' || listed.some((one) => isVoter(configuration, one));
    if (member.incarnation === undefined && listed.length > 0 && isDone) {
      return { refused: 'already-member', why: `${member.id} is already a member` };
    }
    const found = resolve(member);
    if (found !== null) added.push(role === undefined ? found : { ...found, role });
  }
  const replaced: { id: NodeId; by: Member }[] = [];
  for (const { id, by } of replace ?? []) {
    if (membersWithId(configuration, id).length === 0) {
      return { refused: 'unknown-member', why: `${id} is not a member` };
    }
    const found = resolve(by ?? { id });
    if (found !== null) replaced.push({ id, by: found });
  }
  if (missing.length > 0) return withoutJoinRequests(missing, state);
  return {
    change: {
      add: added,
      replace: replaced,
      promote: (promote ?? []).map(idOf),
      demote: (demote ?? []).map(idOf),
      remove: (remove ?? []).map(idOf),
      update: update ?? [],
    },
  };
}

/** A server that is a member sends no join request, so a change must not wait for one. */
function withoutJoinRequests(servers: readonly RequestedMember[], state: RaftState): ResolvedChange {
  const member = servers.find(
    ({ id, incarnation }) =>
      incarnation !== undefined && isMember(currentConfiguration(state), { id, incarnation }),
  );
  return member === undefined
    ? { missing: servers.map(({ id }) => id) }
    : { refused: 'already-member', why: `${member.id} is already a member` };
}

const idOf = (named: NamedMember): NodeId => (typeof named === 'string' ? named : named.id);

function memberOf(requested: RequestedMember, state: RaftState): Member | null {
  const { id } = requested;
  const learner = currentConfiguration(state).learners.find((one) => one.id === id);
  // A learner is in contact with the leader and no longer sends join requests, so take its details from the
  // configuration.
  if (learner !== undefined && (requested.incarnation ?? learner.incarnation) === learner.incarnation) {
    const { address = learner.address, metadata = learner.metadata } = requested;
    return { id, incarnation: learner.incarnation, address, ...(metadata === undefined ? {} : { metadata }) };
  }
  const newcomer = state.newcomers.findLast((one) => isRequestedNewcomer(one, requested, state));
  const address = requested.address ?? newcomer?.address;
  const incarnation = requested.incarnation ?? newcomer?.member.incarnation;
  if (address === undefined || incarnation === undefined) return null;
  const metadata = requested.metadata ?? newcomer?.metadata ?? {};
  return { id, incarnation, address, ...(Object.keys(metadata).length === 0 ? {} : { metadata }) };
}

/**
 * Returns whether a join request comes from the server that a membership change wants to add. Existing
 * members never match. A server that can never be admitted (it is from another cluster, retired or rolled
 * back) matches only if the change names its incarnation explicitly.
 */
function isRequestedNewcomer(newcomer: Newcomer, requested: RequestedMember, state: RaftState): boolean {
  const { member, answer } = newcomer;
  if (member.id !== requested.id || isMember(currentConfiguration(state), member)) return false;
  if (requested.incarnation !== undefined) return member.incarnation === requested.incarnation;
  return answer !== 'other-cluster' && answer !== 'retired' && answer !== 'boot-went-back';
}
