import type { MemberView } from '../cluster-view.ts';
import { formatBytes } from '../formats.ts';

interface Description {
  readonly message: string;
  readonly advice: string;
}

/** Describes an outage in which running members have lost their directories, or returns null if none has. */
export function describeLostDirectories(members: readonly MemberView[]): Description | null {
  const lost = members.filter(({ status }) => status?.directoryLost).map(({ id }) => id);
  if (lost.length === 0) return null;
  const silent = members.filter(({ status }) => status === null).map(({ id }) => id);
  const next =
    silent.length === 0 ? 'Then restore it.' : `Then start ${silent.join(', ')}, or restore the backup.`;
  return {
    message: `There is no quorum: the data directory was deleted under ${lost.join(', ')}, whose memory may hold the last copy.`,
    advice: `Keep every member running, and run \`kontiki backup FILE\`. ${next}`,
  };
}

/** Describes a cluster none of whose members has data any more, or returns null if it may be a new one. */
export function describeLostCluster(members: readonly MemberView[]): Description | null {
  const waiting = members.filter(({ status }) => status?.awaitsReadmission);
  if (waiting.length === 0) return null;
  const message = `No server that answered has usable data: that of ${waiting.map(({ id }) => id).join(', ')} was lost or quarantined.`;
  const silent = members.filter(({ status }) => status === null).map(({ id, address }) => id || address);
  if (silent.length > 0) return { message, advice: `Start ${silent.join(', ')}, which may still have it.` };
  const advice = waiting.some(({ status }) => status?.quarantined)
    ? 'Stop the members, and run `kontiki recover DIRECTORY... --quarantined NAME --out recovered`. If no copy is usable, restore a backup.'
    : 'Stop the members, and run `kontiki restore BACKUP --out restored`.';
  return { message, advice };
}

/** Describes each quarantined copy of a member by itself, so that one which several groups share is listed once. */
export function describeQuarantined({ id, status }: MemberView): Description[] {
  return (status?.quarantined ?? []).map(({ place, bytes }) => ({
    message: `${id} keeps a quarantined copy of ${formatBytes(bytes)} in ${place}.`,
    advice: `Too many copies block a start. Once the cluster is healthy, stop ${id}, and see \`kontiki quarantine --help\`.`,
  }));
}
