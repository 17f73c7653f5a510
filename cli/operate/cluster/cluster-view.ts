import type { ClusterStatus } from '../../../src/client/index.ts';
import type { NodeStatus } from '../../../src/index.ts';
import { type Configuration, isVoter, members } from '../../../src/raft/membership/configuration.ts';

type Answer = ClusterStatus['members'][number];

export interface MemberView extends Answer {
  /** `none` for a server that the configuration does not list, and `unknown` if no configuration is known. */
  readonly membership: 'voter' | 'learner' | 'none' | 'unknown';
  /** The number of committed entries that the member has not applied, or null if that is unknown. */
  readonly lag: number | null;
}

/** One picture of a cluster, put together from the members' own statuses, which can disagree. */
export interface ClusterView {
  /** The status of the member that is most likely to be up to date, or null if no member answered. */
  readonly reference: NodeStatus | null;
  /** The id of a leader that is in contact with a quorum, or null if no member knows of one. */
  readonly leader: string | null;
  /** Sorted by id. */
  readonly members: readonly MemberView[];
}

export interface GroupView extends ClusterView {
  readonly group: string;
}

export function clusterViewOf({ members: answers }: ClusterStatus): ClusterView {
  const statuses = answers.flatMap(({ status }) => (status?.clusterId ? [status] : []));
  const clusterSize = ({ clusterId }: NodeStatus): number =>
    statuses.filter((status) => status.clusterId === clusterId).length;
  const [reference = null] = [...statuses].sort(
    (a, b) =>
      clusterSize(b) - clusterSize(a) ||
      Number(hasLeader(b)) - Number(hasLeader(a)) ||
      (hasLeader(a) ? b.term - a.term : 0) ||
      Number(b.role === 'leader') - Number(a.role === 'leader') ||
      b.commitIndex - a.commitIndex,
  );
  const unasked = (reference === null ? [] : members(reference.configuration))
    .filter(({ id }) => !answers.some((answer) => answer.id === id))
    .map(({ id, address }): Answer => ({ id, address, status: null, error: null }));
  const views = [...answers, ...unasked].map((answer) => ({
    ...answer,
    membership: membershipOf(answer.id, reference?.configuration),
    lag:
      reference !== null && answer.status?.clusterId === reference.clusterId
        ? Math.max(0, reference.commitIndex - answer.status.appliedIndex)
        : null,
  }));
  return {
    reference,
    leader: reference !== null && hasLeader(reference) ? (reference.leader?.id ?? null) : null,
    members: views.sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true })),
  };
}

/** Returns the ids of the members that are still opening the group, or their addresses if the ids are unknown. */
export function startingMembers(views: readonly MemberView[]): string[] {
  return views.filter(({ startingMs }) => startingMs !== undefined).map(({ id, address }) => id || address);
}

const hasLeader = ({ leader, quorum }: NodeStatus): boolean => leader !== null && quorum.reachable;

function membershipOf(id: string, configuration: Configuration | undefined): MemberView['membership'] {
  if (configuration === undefined) return 'unknown';
  const incarnations = members(configuration).filter((member) => member.id === id);
  if (incarnations.length === 0) return 'none';
  return incarnations.some((member) => isVoter(configuration, member)) ? 'voter' : 'learner';
}
