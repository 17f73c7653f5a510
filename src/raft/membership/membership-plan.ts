import type { MemberId, NodeId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Configuration, Member } from './configuration.ts';
import { isMember, isRetired, isVoter, membersWithId } from './configuration.ts';
import type {
  AddedMember,
  MembershipChange,
  MembershipRefusal,
  RefusedMembership,
} from './membership-change.ts';

/** The plan for carrying out a membership change. */
export interface MembershipPlan {
  readonly accepted: true;
  /** The membership after the change has completed. */
  readonly target: Pick<Configuration, 'voters' | 'learners' | 'retired'>;
  /**
   * The new voters, which must catch up before they count in quorums. Any that are not members yet are first
   * added as learners.
   */
  readonly catchUp: readonly Member[];
  /**
   * Whether the set of voters changes, which requires a joint configuration (dissertation 4.3). Joint
   * consensus is used even for a single server, so there is only one mechanism, and its safety proof needs no
   * extra condition.
   */
  readonly needsJoint: boolean;
}

/** The maximum size of one member's address and metadata, as measured by `memberBytes`. */
export const MEMBER_BYTES_MAX = 4096;
/**
 * The maximum size of a cluster configuration, including its list of replaced member identities (`retired`).
 * Every configuration entry and snapshot carries a full copy.
 */
const CONFIGURATION_BYTES_MAX = 512 * 1024;
const MEMBERS_MAX = 64;

/** Returns the size of a member's address and metadata. */
export function memberBytes({
  address = '',
  metadata = {},
}: Partial<Pick<Member, 'address' | 'metadata'>>): number {
  return address.length + JSON.stringify(metadata).length;
}

/**
 * Validates a change and computes the resulting membership. The given configuration must not be joint. This
 * is a pure function; the leader decides when a change may start (active-change.ts).
 *
 * Two members may share an address, as when a new server takes over that of a dead one. That cannot count a server
 * twice: quorums count ids with their incarnations, and a replica drops the messages for any other (admission.ts).
 */
export function planMembership(
  configuration: Configuration,
  change: MembershipChange,
): MembershipPlan | RefusedMembership {
  const problem = validateChange(configuration, change);
  if (problem !== null) return { accepted: false, ...problem };
  const { promote = [], demote = [], remove = [] } = change;
  const roles = new Draft(configuration);

  for (const id of remove) roles.remove(id);
  for (const id of promote) roles.promote(id);
  for (const id of demote) roles.demote(id);
  for (const { role, ...member } of change.add ?? []) roles.add(normalizeMember(member), role ?? 'voter');
  for (const { id, by } of change.replace ?? []) roles.replace(id, normalizeMember(by));
  for (const changes of change.update ?? []) roles.update(changes);

  const target = roles.result();
  if (target.voters.length === 0) {
    return refuse('no-voters-left', 'the change would leave the cluster without voters');
  }
  if (target.voters.length + target.learners.length > MEMBERS_MAX) {
    return refuse('too-large', `the cluster would have more than ${MEMBERS_MAX} members`);
  }
  const bytes = JSON.stringify([target, configuration.voters]).length;
  if (bytes > CONFIGURATION_BYTES_MAX) {
    return refuse(
      'too-large',
      `the configuration would take ${bytes} bytes; the limit is ${CONFIGURATION_BYTES_MAX}`,
    );
  }
  if (isUnchanged(configuration, target)) {
    return refuse('nothing-to-change', 'the configuration already matches the request');
  }
  return {
    accepted: true,
    target,
    catchUp: target.voters.filter((member) => !isVoter(configuration, member)),
    needsJoint: !sameMembers(configuration.voters, target.voters),
  };
}

class Draft {
  #sets: { voters: Member[]; learners: Member[] };
  readonly #retired: MemberId[];

  constructor({ voters, learners, retired }: Configuration) {
    this.#sets = { voters: [...voters], learners: [...learners] };
    this.#retired = [...retired];
  }

  result(): MembershipPlan['target'] {
    return { ...this.#sets, retired: this.#retired };
  }

  remove(id: NodeId): void {
    this.#sets.voters = this.#sets.voters.filter((member) => member.id !== id);
    this.#sets.learners = this.#sets.learners.filter((member) => member.id !== id);
  }

  /**
   * Promotes a learner to voter, unless a voter has the same id. Such a learner is that server rejoining with
   * a wiped disk (a new incarnation), and becomes a voter only by replacing the old one.
   *
   * Two learners share the id if the old incarnation was demoted while the new one was rejoining. The demoted
   * one is then later in the list. So the first is promoted, and the other is retired.
   */
  promote(id: NodeId): void {
    const [member, ...earlier] = this.#sets.learners.filter((one) => one.id === id);
    if (member === undefined || this.#sets.voters.some((one) => one.id === id)) return;
    this.#sets.learners = this.#sets.learners.filter((one) => one.id !== id);
    this.#sets.voters.push(member);
    for (const { incarnation } of earlier) this.#retired.push({ id, incarnation });
  }

  demote(id: NodeId): void {
    const member = this.#sets.voters.find((one) => one.id === id);
    if (member === undefined) return;
    this.#sets.voters = this.#sets.voters.filter((one) => one !== member);
    this.#sets.learners.push(member);
  }

  /**
   * Adds a member. If it is already a learner, because an earlier attempt to add it was interrupted, it takes
   * the requested role.
   */
  add(member: Member, role: 'voter' | 'learner'): void {
    if (this.#sets.voters.some((one) => sameMember(one, member))) return;
    this.remove(member.id);
    this.#sets[role === 'voter' ? 'voters' : 'learners'].push(member);
  }

  /**
   * Gives `by` the position and role of the member `id`. If `by` has the same id, it is that server with a
   * new storage (incarnation), and all its other incarnations are retired. There can be two of them if the
   * server's disk was wiped again while it was rejoining.
   */
  replace(id: NodeId, by: Member): void {
    const leaves = (one: Member): boolean => one.id === id && !sameMember(one, by);
    const leaving = [...this.#sets.voters, ...this.#sets.learners].filter(leaves);
    // `leaving` lists the members that `by` replaces, and `by` inherits the role of the first one. Voters are
    // listed first, so if both a voter and a learner leave, `by` becomes a voter. `by` may already be listed
    // as a learner that is waiting to take over.
    const [predecessor] = leaving;
    const withReplacement = (set: readonly Member[]): Member[] =>
      set
        .filter((one) => !sameMember(one, by))
        .map((one) => (one === predecessor ? by : one))
        .filter((one) => !leaves(one));
    this.#sets = {
      voters: withReplacement(this.#sets.voters),
      learners: withReplacement(this.#sets.learners),
    };
    if (by.id !== id) return;
    for (const { incarnation } of leaving) this.#retired.push({ id, incarnation });
  }

  update({ id, incarnation, ...changes }: MembershipUpdate): void {
    const named = [...this.#sets.voters, ...this.#sets.learners].find(
      (one) => one.id === id && (incarnation === undefined || one.incarnation === incarnation),
    );
    const change = (one: Member): Member =>
      one === named
        ? {
            ...one,
            ...(changes.address === undefined ? {} : { address: changes.address }),
            ...(changes.metadata === undefined ? {} : { metadata: changes.metadata }),
          }
        : one;
    this.#sets.voters = this.#sets.voters.map(change);
    this.#sets.learners = this.#sets.learners.map(change);
  }
}

type MembershipUpdate = NonNullable<MembershipChange['update']>[number];

type Problem = Pick<RefusedMembership, 'reason' | 'why'>;

function validateChange(configuration: Configuration, change: MembershipChange): Problem | null {
  const { add = [], promote = [], demote = [], remove = [], replace = [], update = [] } = change;
  const named = [
    ...add.map(({ id }) => id),
    ...promote,
    ...demote,
    ...remove,
    ...replace.flatMap(({ id, by }) => (by.id === id ? [id] : [id, by.id])),
    ...update.map(({ id }) => id),
  ];
  const duplicate = named.find((id, at) => named.indexOf(id) !== at);
  if (duplicate !== undefined)
    return problem('contradiction', `${duplicate} appears more than once in the change`);

  const known = [
    ...promote,
    ...demote,
    ...remove,
    ...replace.map(({ id }) => id),
    ...update.map(({ id }) => id),
  ];
  const unknownId = known.find((id) => membersWithId(configuration, id).length === 0);
  if (unknownId !== undefined) return problem('unknown-member', `${unknownId} is not a member`);

  for (const one of add) {
    if (membersWithId(configuration, one.id).some((member) => !sameMember(member, one))) {
      return problem('already-member', `${one.id} is already a member; use replace if its disk was wiped`);
    }
  }
  for (const { id, by } of replace) {
    const isVoting = (member: Member): boolean =>
      by.id === id ? sameMember(member, by) : member.id === by.id;
    if (configuration.voters.some(isVoting)) {
      return problem('already-member', `${by.id} is already a voter`);
    }
    if (by.id !== id && membersWithId(configuration, by.id).some((one) => !sameMember(one, by))) {
      return problem('already-member', `another incarnation of ${by.id} is a learner; remove it first`);
    }
    if (isMember(configuration, by) && by.id === id && membersWithId(configuration, id).length === 1) {
      return problem('already-member', `${id} is already a member with this incarnation`);
    }
  }
  const incoming: readonly AddedMember[] = [...add, ...replace.map(({ by }) => by)];
  const retired = incoming.find((member) => isRetired(configuration, member));
  if (retired !== undefined) {
    return problem('retired', `${retired.id} (${retired.incarnation}) was replaced and cannot rejoin`);
  }
  const large = [...incoming, ...update].find((member) => memberBytes(member) > MEMBER_BYTES_MAX);
  if (large !== undefined) {
    return problem('too-large', `the address and metadata of ${large.id} exceed ${MEMBER_BYTES_MAX} bytes`);
  }
  return null;
}

function problem(reason: MembershipRefusal, why: string): Problem {
  return { reason, why };
}

function refuse(reason: MembershipRefusal, why: string): RefusedMembership {
  return { accepted: false, reason, why };
}

/** Copies only the fields that belong in a configuration, and omits empty metadata. */
function normalizeMember({ id, incarnation, address, metadata }: Member): Member {
  return {
    id,
    incarnation,
    address,
    ...(metadata === undefined || Object.keys(metadata).length === 0 ? {} : { metadata }),
  };
}

function isUnchanged(configuration: Configuration, target: MembershipPlan['target']): boolean {
  const text = (set: readonly Member[]): string =>
    JSON.stringify([...set].map(normalizeMember).sort(byIdentity));
  return (
    text(configuration.voters) === text(target.voters) &&
    text(configuration.learners) === text(target.learners)
  );
}

function byIdentity(a: Member, b: Member): number {
  return a.id < b.id || (a.id === b.id && a.incarnation < b.incarnation) ? -1 : 1;
}

/** Returns whether both lists contain the same members, in any order. */
function sameMembers(a: readonly MemberId[], b: readonly MemberId[]): boolean {
  return a.length === b.length && a.every((one) => b.some((other) => sameMember(one, other)));
}

/**
 * Returns the joint configuration C_old,new, in which decisions need a majority of both the old and the new
 * voters.
 */
export function jointOf(
  before: Configuration,
  target: MembershipPlan['target'],
): Pick<Configuration, 'voters' | 'outgoing' | 'learners' | 'retired'> {
  return { ...target, outgoing: before.voters };
}

/** Returns C_new, the membership that follows a joint configuration. */
export function afterJoint(joint: Configuration): MembershipPlan['target'] {
  return { voters: joint.voters, learners: joint.learners, retired: joint.retired };
}

/** Returns C_old, the membership to restore when a joint change is aborted. */
export function beforeJoint(
  joint: Configuration,
  learnersBefore: readonly Member[],
): MembershipPlan['target'] {
  const { outgoing: voters } = joint;
  const learners = learnersBefore.filter((one) => !voters.some((voter) => sameMember(voter, one)));
  const remaining = [...voters, ...learners];
  return {
    voters,
    learners,
    retired: joint.retired.filter((one) => !remaining.some((member) => sameMember(member, one))),
  };
}
