import type { ArchiveReport, LogMark } from '../../common/admin/archive-protocol.ts';
import type { GroupId } from '../../raft/identity.ts';
import { DEFAULT_GROUP } from '../../storage/log-records.ts';
import { inBackupOrder } from '../backup/backup-stream.ts';
import type { Base } from './format.ts';
import type { LogSource } from './log-source.ts';

/** The read barriers of all groups, in the order in which they were taken. */
export interface Barriers {
  readonly isService: boolean;
  readonly marks: readonly (LogMark & { readonly group: GroupId })[];
  /** A group that the member has, but that has no cluster there yet. A backup must wait for it. */
  readonly awaited: GroupId | null;
}

/**
 * Takes the barriers of a moment in the order of a backup, so the argument of backup/backup-stream.ts holds for it too.
 *
 * @param group - The only group to follow. By default it is `default`, with the other groups if that belongs to a service.
 * @param known - The groups of the current series. One that this member has lost is still asked for, so that another member answers.
 */
export async function takeBarriers(
  source: LogSource,
  { group, known }: { readonly group: GroupId | undefined; readonly known: Base['groups'] },
  reportFor: (group: GroupId) => ArchiveReport,
  signal: AbortSignal,
): Promise<Barriers> {
  const mark = async (name: GroupId): Promise<Barriers['marks'][number]> => ({
    ...(await source.mark(name, reportFor(name), signal)),
    group: name,
  });
  const first = await mark(group ?? DEFAULT_GROUP);
  if (group !== undefined || !first.isService) return { isService: false, marks: [first], awaited: null };
  const isSameCluster = known[0]?.clusterId === first.clusterId;
  const marks = [first];
  let awaited: GroupId | null = null;
  for (const copy of inBackupOrder(await source.groups(signal))) {
    if (copy.group === DEFAULT_GROUP) continue;
    const isKnown = isSameCluster && known.some((one) => one.group === copy.group);
    if (copy.clusterId === null && !isKnown) awaited = copy.group;
    else marks.push(await mark(copy.group));
  }
  return { isService: true, marks, awaited };
}

/** Whether the barriers are of exactly the groups and clusters of a backup. */
export function areOf({ isService, marks }: Barriers, base: Base): boolean {
  const identify = (groups: readonly { group: string; clusterId: string }[]): string =>
    groups.map(({ group, clusterId }) => `${group} ${clusterId}`).join();
  return isService === base.isService && identify(marks) === identify(base.groups);
}
