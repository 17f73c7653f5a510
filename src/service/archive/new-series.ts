import { sizes } from '../../platform/sizes.ts';
import { withBackupGroups } from '../../storage/offline/backup-file.ts';
import { streamServiceBackup } from '../backup/backup-stream.ts';
import type { Barriers } from './barriers.ts';
import type { ArchiveFolder } from './folder.ts';
import type { LogSource } from './log-source.ts';
import type { Place } from './recorder.ts';

const DAY_MS = 86_400_000;

/** Returns why a series should end, or null if it may go on. A restore replays all of its entries with one release of the code. */
export function whyNewBackup({ base, ends, bytes }: Place, { marks }: Barriers, now: number): string | null {
  const { groups, backupBytes, takenAt } = base;
  if (groups.some(({ index }, at) => (marks[at]?.activatedAt ?? 0) > index)) return 'a version was activated';
  if (groups.some(({ environment }, at) => marks[at]?.environment !== environment))
    return "the state machine's environment, such as the version of SQLite, has changed";
  if (bytes > Math.max(backupBytes, sizes.archiveFileBytes)) return 'the entries outweigh the last one';
  const hasEntries = groups.some(({ index }, at) => ends[at]?.index !== index);
  // A backup that was dated by a clock far ahead must not put off the daily ones.
  return hasEntries && Math.abs(now - takenAt) >= DAY_MS ? 'the last one is a day old' : null;
}

/** Takes and verifies the backup of a new series, and returns the place at its end. Nothing remains if this fails. */
export async function beginSeries(
  folder: ArchiveFolder,
  source: LogSource,
  { isService, marks, takenAt }: Barriers & { readonly takenAt: number },
  signal: AbortSignal,
): Promise<Place> {
  const { disk } = folder;
  const backupOf = (group: string): AsyncGenerator<Uint8Array> => source.backup(group, signal);
  const chunks = isService
    ? streamServiceBackup({ takenAt, groups: marks }, backupOf)
    : backupOf(marks[0]?.group ?? '');
  const { name, file } = await folder.create('partial', takenAt);
  const [partial, backup] = [folder.pathOf(name), name.replace(/partial$/, 'backup')];
  try {
    let backupBytes = 0;
    try {
      for await (const chunk of chunks) {
        await file.append(chunk);
        backupBytes += chunk.length;
      }
      await file.sync();
    } finally {
      await file.close();
    }
    const headers = await withBackupGroups(disk, partial, signal, async ({ groups }) =>
      groups.map(({ header }) => header),
    );
    await disk.rename(partial, folder.pathOf(backup));
    await disk.syncDirectory(folder.path);
    const groups = headers.map(({ group, clusterId, index, digest }, at) => {
      return { group, clusterId, index, digest, environment: marks[at]?.environment ?? null };
    });
    const ends = headers.map(({ index, term }) => ({ index, term }));
    return { base: { backup, backupBytes, takenAt, isService, groups }, ends, bytes: 0 };
  } catch (error) {
    await disk.remove(partial).catch(() => {});
    throw error;
  }
}
