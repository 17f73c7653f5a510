import { ARCHIVE_DELAY_MAX_MS } from '../../../../src/common/admin/archive-protocol.ts';
import type { ArchiveStatus } from '../../../../src/common/status/node-status.ts';
import { formatAge } from '../ages.ts';
import type { MemberView } from '../cluster-view.ts';
import type { Finding } from './diagnosis.ts';

/** An archive calls every second, unless it is waiting for an election. */
const SILENCE_MS_MAX = 30_000;

/** Returns the archives of some groups. A member that is cut off has an old report, so the latest one in each group counts. */
export function archivesOf(groups: readonly { readonly members: readonly MemberView[] }[]): ArchiveStatus[] {
  const latest = groups.flatMap(({ members }) => {
    const own = members.flatMap(({ status }) => (status?.archives ? [status.archives] : []));
    const silenceOf = (archives: readonly ArchiveStatus[]): number =>
      Math.min(...archives.map(({ silentMs }) => silentMs));
    return own.sort((a, b) => silenceOf(a) - silenceOf(b))[0] ?? [];
  });
  return Array.from(
    Map.groupBy(latest, ({ folder }) => folder),
    ([folder, all]) => ({
      folder,
      behindMs: Math.max(...all.map(({ behindMs }) => behindMs)),
      silentMs: Math.min(...all.map(({ silentMs }) => silentMs)),
    }),
  );
}

/** These are notes and no problems, because a rolling deploy must not wait for an archive. */
export function archiveNotesOf(archives: readonly ArchiveStatus[]): Finding[] {
  return archives.flatMap(({ folder, behindMs, silentMs }) => {
    const isStopped = silentMs > SILENCE_MS_MAX;
    if (!isStopped && behindMs <= ARCHIVE_DELAY_MAX_MS) return [];
    return {
      kind: 'archive-behind',
      member: null,
      message: `The archive ${folder} ${isStopped ? 'has stopped, and ' : ''}lacks the writes of the last ${formatAge(behindMs)}.`,
      advice: isStopped
        ? 'Start `kontiki archive` on that folder again. The members keep their logs for it for ten minutes.'
        : 'Read its log, and check the free space of its disk.',
    };
  });
}
