import { type Digest, sha256 } from '../../platform/digest.ts';
import type { DiskFile } from '../../platform/disk.ts';
import { BACKUP_TRAILER_BYTES, type BackupHeader, encodeBackupTrailer } from '../backup-format.ts';
import { InspectionRefused, RecoveryRefused } from '../errors.ts';
import { type ActiveVersions, parseTablesPrefix, VERSIONS_PREFIX_BYTES } from '../library-format.ts';
import { bytesOf, CHECKSUM_MISMATCH, lengthProblem, openBackup, readHead } from './backup-file.ts';
import type { FileDigest } from './file-digests.ts';
import type { Finding } from './finding.ts';
import type { ReadingOptions } from './stopped-directory.ts';

/** The result of inspecting a backup file, as plain data. Size and digest are those of the whole file. */
export interface BackupInspection extends FileDigest {
  /** The description of the snapshot in the backup, or null if it is damaged. */
  readonly header: BackupHeader | null;
  /** The versions that were active in the snapshot. Absent if none had been activated, or there is damage. */
  readonly versions?: ActiveVersions;
  readonly findings: readonly Finding[];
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
  const head = await readHead(file, path);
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
  const result = (damage: string | null): BackupInspection => ({
    file: path,
    bytes,
    sha256: whole.finish(),
    header: head.header,
    findings: damage === null ? [] : [{ kind: 'damage', what: `the backup cannot be restored: ${damage}` }],
  });
  if (head.header === null) {
    await readUpTo(all);
    return result(head.damage);
  }
  const { header, contentAt } = head;
  const end = contentAt + header.size;
  const [beforeTrailer, content] = [sha256(), sha256()];
  await readUpTo(contentAt, beforeTrailer);
  await readUpTo(Math.min(end, all), beforeTrailer, content);
  await readUpTo(all);
  const wrongLength = lengthProblem(bytes, end);
  if (wrongLength !== null) return result(wrongLength);
  const trailer = await file.read(end, BACKUP_TRAILER_BYTES);
  if (!encodeBackupTrailer(beforeTrailer).equals(trailer)) return result(CHECKSUM_MISMATCH);
  // The trailer is computed while the backup is written, so it also fits a snapshot that was already corrupt.
  if (content.finish() !== header.digest)
    return result('its snapshot does not match the digest in its header');
  const start = await file.read(contentAt, Math.min(VERSIONS_PREFIX_BYTES, header.size));
  const versions = parseTablesPrefix(start);
  return { ...result(null), ...(versions && { versions }) };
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
