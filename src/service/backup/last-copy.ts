import type { ClusterStatus } from '../../client/admin/cluster-status.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';

/** How long a backup waits for the members' statuses, to learn whether their directories are lost. */
export const LAST_COPY_SURVEY_MS = 3000;

export interface LastCopy {
  readonly member: DialledReplica;
  readonly warning: string;
}

/**
 * Chooses the member to back up once data directories were deleted, when no quorum may be left to confirm a read. Returns
 * null if no member reports such a loss.
 *
 * A write is acknowledged only by a replica that has applied it. The members notice the loss at different times, so only
 * the one that has applied the most is sure to have every acknowledged write.
 */
export function chooseLastCopy({ members }: ClusterStatus, group: GroupId): LastCopy | null {
  const lost = members.filter(({ status }) => status?.directoryLost);
  const clusterId = lost[0]?.status?.clusterId;
  const usable = members.filter(
    ({ status }) => status?.clusterId === clusterId && status?.consistency.isolated === false,
  );
  // An intact member wins a tie, because one without its directory may stop during the backup.
  const [member] = usable.toSorted(
    (a, b) =>
      (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0) ||
      Number(lost.includes(a)) - Number(lost.includes(b)),
  );
  if (member === undefined) return null;
  const others = members.filter((one) => !usable.includes(one)).map(({ id, address }) => id || address);
  const caveat =
    `. It could not be compared with ${others.join(', ')}, which may have later writes. ` +
    'Before you stop any member, run `kontiki backup FILE` from a machine that reaches them all';
  const warning =
    `the data directory is lost on ${lost.map(({ id }) => id).join(', ')}, so group ${group} is saved from ${member.id}` +
    (others.length === 0 ? ', which has applied the most entries' : caveat);
  return { member: { id: member.id, address: member.address }, warning };
}
