import { lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { nullWhenMissing } from '../../platform/disk.ts';
import { excludeFromGit } from '../../platform/files/git-exclude.ts';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import { labHooks } from '../../platform/lab-hooks.ts';
import { randomHex } from '../../platform/system/node-random.ts';
import {
  type BackupLayout,
  openBackup,
  readLayout,
  withBackupGroups,
} from '../../storage/offline/backup-file.ts';

/** Writes a backup that only its owner can read. It gets the name `path` once it has been synced and read back. */
export async function saveBackupFile(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
  warn: (message: string) => void,
): Promise<void> {
  labHooks()?.checkPath('backup', path);
  const disk = nodeDisk();
  const temporary = `${path}.${randomHex()}.partial`;
  const file = await open(temporary, 'wx', 0o600);
  try {
    for await (const chunk of chunks) await file.appendFile(chunk);
    await file.sync();
    await file.close();
    await withBackupGroups(disk, temporary, signal, async () => {});
    await replaceBackup({ temporary, path }, warn);
    await excludeFromGit(path, warn);
    await disk.syncDirectory(dirname(path));
  } finally {
    await file.close().catch(() => {});
    await rm(temporary, { force: true });
  }
}

/**
 * Gives a verified backup its name. A file with that name is replaced only if the new backup supersedes it, and is
 * otherwise moved aside. After a restore, for example, a job repeats with older data and the names of newer backups.
 */
export async function replaceBackup(
  { temporary, path }: { readonly temporary: string; readonly path: string },
  warn: (message: string) => void,
): Promise<void> {
  const existing = await lstat(path).catch(nullWhenMissing);
  // A rename fails on a directory, and leaves the target of a symbolic link unchanged.
  if (existing?.isFile() && existing.size > 0) {
    const why = whyToKeep(await layoutOf(path).catch(() => null), await layoutOf(temporary));
    if (why !== null) {
      const kept = `${path}.${randomHex()}.kept`;
      await rename(path, kept);
      warn(`${path} ${why}, so it was moved to ${kept}. Give each backup a name of its own`);
      await nodeDisk().syncDirectory(dirname(path));
      await excludeFromGit(kept, warn);
    }
  }
  await rename(temporary, path);
}

/** Returns null if `next` has every group of `former`, from the same cluster and at the same index or a later one. */
function whyToKeep(former: BackupLayout | null, next: BackupLayout): string | null {
  if (former === null || former.damage !== null) return 'could not be read as a backup';
  for (const { group, clusterId, index } of former.parts.map(({ header }) => header)) {
    const successor = next.parts.find(({ header }) => header.group === group)?.header;
    if (successor === undefined) return `held the group ${group}, which the new backup lacks`;
    if (successor.clusterId !== clusterId)
      return `was a backup of another cluster (${clusterId}), perhaps from before a restore`;
    if (successor.index < index) return `held later writes to the group ${group} than the new backup`;
  }
  return null;
}

async function layoutOf(path: string): Promise<BackupLayout> {
  const file = await openBackup(nodeDisk(), path);
  return readLayout(file, path).finally(() => file.close());
}
