import { type Digest, sha256 } from '../../platform/bytes/digest.ts';
import type { DiskFile } from '../../platform/disk.ts';
import { BACKUP_TRAILER_BYTES, type BackupHeader, encodeBackupTrailer } from '../backup-format.ts';
import { InspectionRefused, RecoveryRefused } from '../errors.ts';
import { type ActiveVersions, parseTablesPrefix, VERSIONS_PREFIX_BYTES } from '../library-format.ts';
import { type BackupPart, bytesOf, CHECKSUM_MISMATCH, openBackup, readLayout } from './backup-file.ts';
import type { FileDigest } from './file-digests.ts';
import type { Finding } from './finding.ts';
import type { ReadingOptions } from './stopped-directory.ts';

/** The result of inspecting a backup file, as plain data. Size and digest are those of the whole file. */
export interface BackupInspection extends FileDigest {
  /** The description of the snapshot in the backup, or null if it is damaged. For a service, that of its first group. */
  readonly header: BackupHeader | null;
  /** The versions that were active in the snapshot. Absent if none had been activated, or there is damage. */
  readonly versions?: ActiveVersions;
  /** Present if the file is the backup of a whole service. */
  readonly service?: { readonly takenAt: number; readonly groups: readonly InspectedGroup[] };
  readonly findings: readonly Finding[];
}

interface InspectedGroup {
  readonly header: BackupHeader;
  readonly versions?: ActiveVersions;
}

/**
 * Reads a backup file once from start to end, in constant memory, and checks all of its checksums.
 *
 * @throws InspectionRefused, the signal's abort reason, or a disk error.
 */
export async function inspectBackup(path: string, options: ReadingOptions): Promise<BackupInspection> {
  try {
    const file = await openBackup(options.platform.disk, path);
    try {
      return await inspectOpenFile(file, path, options);
    } finally {
      await file.close();
    }
  } catch (error) {
    throw error instanceof RecoveryRefused ? asRefusal(path, error) : error;
  }
}

async function inspectOpenFile(
  file: DiskFile,
  path: string,
  { signal, onProgress }: ReadingOptions,
): Promise<BackupInspection> {
  const layout = await readLayout(file, path);
  const all = await file.size();
  const whole = sha256();
  let bytes = 0;
  const readUpTo = async (to: number, ...digests: Digest[]): Promise<void> => {
    for await (const chunk of bytesOf(file, { from: bytes, to, signal })) {
      for (const digest of [whole, ...digests]) digest.update(chunk);
      bytes += chunk.length;
      onProgress?.({ doing: 'checking bytes', done: bytes, all });
    }
  };
  const checkPart = async ({ header, start, contentAt, end }: BackupPart): Promise<string | null> => {
    const [beforeTrailer, content] = [sha256(), sha256()];
    await readUpTo(start);
    await readUpTo(contentAt, beforeTrailer);
    await readUpTo(end, beforeTrailer, content);
    const trailer = await file.read(end, BACKUP_TRAILER_BYTES);
    if (!encodeBackupTrailer(beforeTrailer).equals(trailer)) return CHECKSUM_MISMATCH;
    // The trailer is computed while the backup is written, so it also fits a snapshot that was already corrupt.
    return content.finish() === header.digest ? null : 'its snapshot does not match the digest in its header';
  };
  let { damage } = layout;
  const groups: InspectedGroup[] = [];
  for (const part of layout.parts) {
    const { header, contentAt } = part;
    damage ??= await checkPart(part);
    const versions =
      damage === null &&
      parseTablesPrefix(await file.read(contentAt, Math.min(VERSIONS_PREFIX_BYTES, header.size)));
    groups.push({ header, ...(versions && { versions }) });
  }
  await readUpTo(all);
  return {
    file: path,
    bytes,
    sha256: whole.finish(),
    header: null,
    findings: damage === null ? [] : [{ kind: 'damage', what: `the backup cannot be restored: ${damage}` }],
    ...groups[0],
    ...(layout.service && { service: { takenAt: layout.service.takenAt, groups } }),
  };
}

function asRefusal(path: string, cause: RecoveryRefused): InspectionRefused {
  if (cause.reason !== 'not-a-backup') {
    const reason = cause.reason === 'other-version' ? 'other-format' : 'unreadable';
    return new InspectionRefused(reason, cause.message, { cause });
  }
  return new InspectionRefused(
    'not-a-storage',
    `${path} is a file. Pass the directory that was given to fileStorage. If it should be a backup, it is ` +
      'empty, compressed or corrupt: it does not start with the backup signature.',
    { cause },
  );
}
