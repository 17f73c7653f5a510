import type { ClusterId, Incarnation, MemberId, NodeId } from '../raft/identity.ts';
import { type Configuration, type Member, members } from '../raft/membership/configuration.ts';
import { isQuorum } from '../raft/membership/quorum.ts';

/**
 * The one judgement of a group's health. `kontiki status`, the operations on hosts and the leader's check of a
 * membership change have different evidence about the members: full statuses, the hosts' short reports, and
 * replication progress. Each turns its evidence into a `MemberProblem`, and `GroupHealth` decides what follows.
 */

/** A problem that a replica reports about itself. */
export type ReplicaProblem =
  'stopped' | 'reopening' | 'disk-nearly-full' | 'log-damaged' | 'isolated' | 'not-ready';

/**
 * The reason why a group cannot rely on a member. `absent` means that no replica answers for it. `no-data` means
 * that the replica that answers has lost the member's data, or has not received any yet.
 */
export type MemberProblem = 'absent' | 'other-cluster' | 'no-data' | ReplicaProblem;

const CANNOT_VOTE: readonly MemberProblem[] = ['absent', 'other-cluster', 'no-data', 'stopped', 'reopening'];

export class GroupHealth {
  readonly #configuration: Configuration;
  readonly #problemOf: (member: MemberId) => MemberProblem | null;

  constructor(configuration: Configuration, problemOf: (member: MemberId) => MemberProblem | null) {
    this.#configuration = configuration;
    this.#problemOf = problemOf;
  }

  /** The voters and learners that have a problem, in the order of the configuration. */
  get problems(): { readonly member: Member; readonly problem: MemberProblem }[] {
    return members(this.#configuration).flatMap((member) => {
      const problem = this.#problemOf(member);
      return problem === null ? [] : { member, problem };
    });
  }

  /** Whether the members that can vote form a quorum. A member with a full disk, for example, still votes. */
  get canElect(): boolean {
    return isQuorum(this.#configuration, (member) => this.canVote(member));
  }

  /**
   * Whether the voters that have no problem form a quorum. Only then is the group sure to commit entries and to
   * replace its leader, so this is the test for any step that takes a voter away.
   *
   * @param without - The members that are about to be stopped.
   */
  hasHealthyQuorum(...without: readonly NodeId[]): boolean {
    return isQuorum(this.#configuration, (one) => !without.includes(one.id) && this.#problemOf(one) === null);
  }

  /** Whether the group has a healthy quorum, and would lose it with a single voter. */
  get toleratesNoFailure(): boolean {
    return this.hasHealthyQuorum() && this.#configuration.voters.some(({ id }) => !this.hasHealthyQuorum(id));
  }

  /** Returns the zones without which the voters form no quorum. */
  criticalZones(zoneOf: (id: NodeId) => string | undefined): string[] {
    const zones = new Set(this.#configuration.voters.flatMap(({ id }) => zoneOf(id) ?? []));
    return [...zones].filter((zone) => !isQuorum(this.#configuration, ({ id }) => zoneOf(id) !== zone));
  }

  canVote(member: MemberId): boolean {
    const problem = this.#problemOf(member);
    return problem === null || !CANNOT_VOTE.includes(problem);
  }

  /** Whether a voter can be given the leadership. One that is only behind catches up during the transfer. */
  canLead(voter: MemberId): boolean {
    const problem = this.#problemOf(voter);
    return problem === null || problem === 'not-ready';
  }
}

/** The state that the replica with a member's id reports about itself. */
export interface ReplicaReport {
  readonly clusterId: ClusterId | null;
  readonly incarnation: Incarnation;
  readonly problem: ReplicaProblem | null;
}

/** Judges a member of the cluster `clusterId` by the report of the replica with its id, if there is one. */
export function memberProblemOf(
  member: MemberId,
  clusterId: ClusterId | null,
  report: ReplicaReport | null,
): MemberProblem | null {
  if (report === null) return 'absent';
  if (report.clusterId !== null && report.clusterId !== clusterId) return 'other-cluster';
  return report.clusterId === null || report.incarnation !== member.incarnation ? 'no-data' : report.problem;
}

/** Returns the most specific problem that a `NodeStatus` shows, or null if it shows none. */
export function replicaProblemOf(status: {
  readonly state: 'running' | 'reopening' | 'stopped';
  readonly disk: { readonly nearlyFull: boolean } | null;
  readonly damage: object | null;
  readonly consistency: { readonly isolated: boolean };
  readonly notReady: string | null;
}): ReplicaProblem | null {
  if (status.state !== 'running') return status.state;
  if (status.disk?.nearlyFull) return 'disk-nearly-full';
  if (status.damage !== null) return 'log-damaged';
  if (status.consistency.isolated) return 'isolated';
  return status.notReady === null ? null : 'not-ready';
}

const DESCRIPTIONS: Readonly<Record<Exclude<MemberProblem, 'absent'>, string>> = {
  'other-cluster': 'belongs to another cluster',
  'no-data': 'has no data',
  stopped: 'has stopped',
  reopening: 'is reopening its storage',
  'disk-nearly-full': 'has a nearly full disk',
  'log-damaged': 'has a damaged log',
  isolated: 'has diverged',
  'not-ready': 'is not ready',
};

/**
 * Describes members' problems in one line, such as "b has a nearly full disk, and c is not ready".
 *
 * @param absence - The words before the ids of the absent members, which depend on who has missed them.
 */
export function describeProblems(problems: GroupHealth['problems'], absence: string): string {
  const absent = problems.filter(({ problem }) => problem === 'absent').map(({ member }) => member.id);
  const others = problems.flatMap(({ member, problem }) =>
    // A host of a later release may report a problem that this release does not know.
    problem === 'absent' ? [] : `${member.id} ${DESCRIPTIONS[problem] ?? `reports ${problem}`}`,
  );
  return [...(absent.length === 0 ? [] : [`${absence} ${absent.join(', ')}`]), ...others].join(', and ');
}
