import { bufferOf } from '../../platform/buffer-of.ts';
import { sha256 } from '../../platform/digest.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import {
  BACKUP_PREFIX_BYTES,
  BACKUP_TRAILER_BYTES,
  type BackupHeader,
  decodeBackupHead,
  decodeBackupPrefix,
  encodeBackupTrailer,
} from '../backup-format.ts';
import { RecoveryRefused } from '../errors.ts';

const READ_BYTES = 1024 * 1024;
export const CHECKSUM_MISMATCH = 'its checksum does not match';

/** A backup file whose checksums have all been verified. */
export interface VerifiedBackup {
  readonly header: BackupHeader;
  /** Streams the snapshot content, reading the file again on each call. */
  content(): AsyncGenerator<Uint8Array>;
}

/**
 * Verifies a whole backup file, then passes it to `use`.
 *
 * @throws RecoveryRefused: `unreadable`, `not-a-backup`, `other-version`, or `damaged` with the details.
 */
export async function withBackup<T>(
  disk: Disk,
  path: string,
  signal: AbortSignal | undefined,
  use: (backup: VerifiedBackup) => Promise<T>,
): Promise<T> {
  const file = await openBackup(disk, path);
  try {
    const head = await readHead(file, path);
    if (head.header === null) throw damaged(path, head.damage);
    const { header, contentAt } = head;
    const end = contentAt + header.size;
    await verify(file, path, end, signal);
    return await use({ header, content: () => bytesOf(file, { from: contentAt, to: end, signal }) });
  } finally {
    await file.close();
  }
}

/** @throws RecoveryRefused: `unreadable`. */
export async function openBackup(disk: Disk, path: string): Promise<DiskFile> {
  try {
    return await disk.open(path, { readOnly: true });
  } catch (cause) {
    const why = codeOf(cause) === 'ENOENT' ? 'there is no such file' : messageOf(cause);
    throw new RecoveryRefused('unreadable', `${path}: ${why}`, { cause });
  }
}

/** @throws RecoveryRefused: `unreadable`, `not-a-backup` or `other-version`. */
export async function readHead(
  file: DiskFile,
  path: string,
): Promise<
  | { readonly header: BackupHeader; readonly contentAt: number }
  | { readonly header: null; readonly damage: string }
> {
  const prefix = await readBuffer(file, path, 0, BACKUP_PREFIX_BYTES);
  const found = decodeBackupPrefix(prefix);
  if (found.kind === 'not-a-backup') {
    throw new RecoveryRefused(
      'not-a-backup',
      `${path} is not a Kontiki backup: it does not start with the backup signature`,
    );
  }
  const text = await readBuffer(file, path, BACKUP_PREFIX_BYTES, found.headerBytes);
  const head = decodeBackupHead(prefix, text);
  if (head.kind === 'other-version') {
    throw new RecoveryRefused(
      'other-version',
      `${path} has backup format ${head.version}, which this version cannot read. Use the version that created it.`,
    );
  }
  if (head.kind === 'damaged') return { header: null, damage: head.why };
  return { header: head.header, contentAt: BACKUP_PREFIX_BYTES + text.length };
}

async function verify(file: DiskFile, path: string, end: number, signal?: AbortSignal): Promise<void> {
  const wrongLength = lengthProblem(await file.size(), end);
  if (wrongLength !== null) throw damaged(path, wrongLength);
  const digest = sha256();
  for await (const bytes of bytesOf(file, { from: 0, to: end, signal })) digest.update(bytes);
  const trailer = await readBuffer(file, path, end, BACKUP_TRAILER_BYTES);
  if (!encodeBackupTrailer(digest).equals(trailer)) throw damaged(path, CHECKSUM_MISMATCH);
}

/** Returns why a backup whose content ends at the offset `end` cannot have this size, or null if it can. */
export function lengthProblem(size: number, end: number): string | null {
  const expected = end + BACKUP_TRAILER_BYTES;
  if (size < expected) return `it is truncated, with ${size} of ${expected} bytes`;
  return size > expected ? `it has extra data after its end at byte ${expected}` : null;
}

/** Streams a range of a file, from `from` (inclusive) to `to` (exclusive). */
export async function* bytesOf(
  file: DiskFile,
  range: { readonly from: number; readonly to: number; readonly signal: AbortSignal | undefined },
): AsyncGenerator<Uint8Array> {
  const { from, to, signal } = range;
  for (let offset = from; offset < to; ) {
    signal?.throwIfAborted();
    const bytes = await file.read(offset, Math.min(READ_BYTES, to - offset));
    // An empty read means that the backup file has shrunk since its size was checked. Just stop: the caller
    // verifies the content's digest, which will then not match.
    if (bytes.length === 0) return;
    offset += bytes.length;
    yield bytes;
  }
}

async function readBuffer(file: DiskFile, path: string, offset: number, length: number): Promise<Buffer> {
  try {
    return bufferOf(await file.read(offset, length));
  } catch (cause) {
    throw new RecoveryRefused('unreadable', `${path}: ${messageOf(cause)}`, { cause });
  }
}

function damaged(path: string, why: string): RecoveryRefused {
  return new RecoveryRefused('damaged', `${path} is damaged: ${why}. Use another backup.`);
}
