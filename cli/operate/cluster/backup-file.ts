import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { link, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { nullWhenMissing } from '../../../src/platform/disk.ts';
import { excludeFromGit } from '../../../src/platform/files/git-exclude.ts';
import { codeOf } from '../../../src/platform/thrown-value.ts';
import { replaceBackup } from '../../../src/service/backup/save-file.ts';
import type { BackupHeader } from '../../../src/storage/backup-format.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { withBackupGroups } from '../../../src/storage/offline/backup-file.ts';
import { FileRefused, messageOf } from '../../environment.ts';
import { describeWriteError } from '../../node-environment.ts';
import type { ClusterContext } from './cluster-command.ts';
import { CommandFailed } from './failures.ts';
import { formatBytes } from './formats.ts';

type SavedGroup = Pick<BackupHeader, 'clusterId' | 'group' | 'index' | 'term'>;

export interface SavedBackup extends SavedGroup {
  /** Present in the backup of a service. The other fields then describe its first group. */
  readonly groups?: readonly SavedGroup[];
  readonly file: string;
  readonly bytes: number;
}

/** Many programs take `-` for standard output, so a pipe after the command would silently get no data. */
export const DASH_AS_FILE = '-: this command cannot write to standard output, so name a file';

interface BackupTarget {
  readonly path: string;
  readonly overwrite: boolean;
  /** Whether the command deletes the file before it ends. */
  readonly isTemporary?: boolean;
}

/** Stores a backup. It can be called once. */
export type SaveBackup = (chunks: AsyncIterable<Uint8Array>) => Promise<SavedBackup>;

/**
 * Checks that a backup can be written to `path`, and then calls `work` with a function that writes it. The chunks
 * go to a temporary file in the same directory, which gets its name only once it has been synced and read back.
 * So `path` never holds a partial backup, and a failure leaves an existing file as it was.
 *
 * @throws FileRefused before `work` is called, if the file cannot be created.
 */
export async function withBackupFile<T>(
  { path, overwrite, isTemporary = false }: BackupTarget,
  { output, signal }: Pick<ClusterContext, 'output' | 'signal'>,
  work: (save: SaveBackup) => Promise<T>,
): Promise<T> {
  const temporary = join(dirname(path), `kontiki-${randomUUID()}.partial`);
  const file = await checkTarget(path, overwrite)
    // A backup holds the entire state, so other users of the machine must not be able to read it.
    .then(() => open(temporary, 'wx', 0o600))
    .catch((cause: unknown) => {
      throw cause instanceof FileRefused
        ? cause
        : new FileRefused(`${path}: ${describeWriteError(path, cause)}`, { cause });
    });
  // A broken pipe ends the process without running `finally`.
  const removeOnExit = (): void => rmSync(temporary, { force: true });
  process.on('exit', removeOnExit);
  const fail = (cause: unknown): never => {
    const why =
      cause instanceof RecoveryRefused
        ? `the backup failed verification (${cause.reason})`
        : codeOf(cause) === 'EEXIST'
          ? 'another program created the file in the meantime'
          : messageOf(cause);
    throw new CommandFailed('KONTIKI_BACKUP_FAILED', `${path} was not written: ${why}`, {
      reason: 'not-saved',
      cause,
    });
  };
  const { disk } = nodeStoragePlatform();
  try {
    return await work(async (chunks) => {
      let bytes = 0;
      for await (const chunk of chunks) {
        await file.appendFile(chunk).catch(fail);
        bytes += chunk.length;
        output.progress(() => `${path}: received ${formatBytes(bytes)}`);
      }
      await file.sync().catch(fail);
      await file.close().catch(fail);
      output.progress(() => `${path}: verifying ${formatBytes(bytes)}`);
      const saved = await withBackupGroups(disk, temporary, signal, async (found) => found).catch(fail);
      const warn = (message: string): void => output.note(`Warning: ${message}.`);
      await (overwrite ? replaceBackup({ temporary, path }, warn) : publish(temporary, path)).catch(fail);
      if (!isTemporary) await excludeFromGit(path, warn);
      await disk.syncDirectory(dirname(path)).catch((cause: unknown) => {
        const message = `${path} was written, but may not survive a power cut: ${messageOf(cause)}`;
        throw new CommandFailed('KONTIKI_BACKUP_FAILED', message, { reason: 'not-saved', cause });
      });
      const groups = saved.groups.map(({ header: { clusterId, group, index, term } }) => ({
        clusterId,
        group,
        index,
        term,
      }));
      return { file: path, bytes, ...(groups[0] as SavedGroup), ...(saved.service && { groups }) };
    });
  } finally {
    process.off('exit', removeOnExit);
    await file.close().catch(() => {});
    await rm(temporary, { force: true });
  }
}

async function checkTarget(path: string, overwrite: boolean): Promise<void> {
  if (path === '-') throw new FileRefused(DASH_AS_FILE);
  const existing = await lstat(path).catch(nullWhenMissing);
  if (/[/\\]$/.test(path) || (existing !== null && !existing.isFile()))
    throw new FileRefused(`${path}: expected the name of a regular file to write`);
  if (existing !== null && !overwrite) throw new FileRefused(`${path} already exists: choose another name`);
}

/** Gives the file its name, and fails with EEXIST if that name is taken. */
async function publish(temporary: string, path: string): Promise<void> {
  try {
    // Unlike a rename, a link never replaces a file.
    await link(temporary, path);
  } catch (error) {
    // Some file systems have no hard links. There, a check just before the rename is the best that can be done.
    if (codeOf(error) === 'EEXIST' || (await lstat(path).catch(nullWhenMissing)) !== null) throw error;
    await rename(temporary, path);
  }
}
