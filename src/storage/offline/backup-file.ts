import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { sha256 } from '../../platform/bytes/digest.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import type { Entry, Position } from '../../raft/log/entry.ts';
import {
  BACKUP_PREFIX_BYTES,
  BACKUP_TRAILER_BYTES,
  type BackupHeader,
  type DecodedHead,
  decodeBackupHead,
  decodeBackupPrefix,
  encodeBackupTrailer,
  type ServiceBackupHeader,
} from '../backup-format.ts';
import { RecoveryRefused } from '../errors.ts';

export const CHECKSUM_MISMATCH = 'its checksum does not match';

/** The backup of one group, whose checksums have all been verified. */
export interface VerifiedBackup {
  readonly header: BackupHeader;
  /** Streams the snapshot content, reading the file again on each call. */
  content(): AsyncGenerator<Uint8Array>;
  /** The committed entries that follow the snapshot up to a moment of an archive. Absent for a plain backup. */
  readonly later?: { readonly last: Position; batches(): AsyncGenerator<readonly Entry[]> };
}

export interface VerifiedFile {
  /** Null if the file is the backup of a single group. */
  readonly service: ServiceBackupHeader | null;
  readonly groups: readonly VerifiedBackup[];
}

/** Passes a verified backup, or a moment of an archive, to `use`. It can be read until that settles. */
export type BackupSource = <T>(use: (backup: VerifiedFile) => Promise<T>) => Promise<T>;

/** The place of one group's backup in a file. Its head is at `start`, and its trailer at `end`. */
export interface BackupPart {
  readonly header: BackupHeader;
  readonly start: number;
  readonly contentAt: number;
  readonly end: number;
}

export interface BackupLayout extends Pick<VerifiedFile, 'service'> {
  /** The groups whose heads could be read. */
  readonly parts: readonly BackupPart[];
  /** The first problem with the heads or with the file's length, or null if there is none. */
  readonly damage: string | null;
}

/**
 * Verifies a whole backup file, of a group or of a service, then passes it to `use`.
 *
 * @throws RecoveryRefused: `unreadable`, `not-a-backup`, `other-version`, or `damaged` with the details.
 */
export async function withBackupGroups<T>(
  disk: Disk,
  path: string,
  signal: AbortSignal | undefined,
  use: (backup: VerifiedFile) => Promise<T>,
): Promise<T> {
  const file = await openBackup(disk, path);
  try {
    const { service, parts, damage } = await readLayout(file, path);
    if (damage !== null) throw damaged(path, damage);
    for (const part of parts) await verify(file, path, part, signal);
    const groups = parts.map(({ header, contentAt, end }) => ({
      header,
      content: () => bytesOf(file, { from: contentAt, to: end, signal }),
    }));
    return await use({ service, groups });
  } finally {
    await file.close();
  }
}

/** Like `withBackupGroups`, but refuses the backup of a service with the reason `several-groups`. */
export function withBackup<T>(
  disk: Disk,
  path: string,
  signal: AbortSignal | undefined,
  use: (backup: VerifiedBackup) => Promise<T>,
): Promise<T> {
  return withBackupGroups(disk, path, signal, (file) => use(onlyGroupOf(file, path)));
}

export function onlyGroupOf({ service, groups: [only] }: VerifiedFile, path: string): VerifiedBackup {
  if (service === null && only !== undefined) return only;
  throw new RecoveryRefused(
    'several-groups',
    `${path} is the backup of a whole service: pass it to \`kontiki restore\``,
  );
}

/** @throws RecoveryRefused: `unreadable`. */
export async function openBackup(disk: Disk, path: string): Promise<DiskFile> {
  try {
    return await disk.open(path, { readOnly: true });
  } catch (cause) {
    throw unreadable(path, cause);
  }
}

/**
 * Reads the heads in a backup file, and checks its length.
 *
 * @throws RecoveryRefused: `unreadable`, `not-a-backup` or `other-version`.
 */
export async function readLayout(file: DiskFile, path: string): Promise<BackupLayout> {
  const head = await readHead(file, path, 0);
  switch (head?.kind) {
    case undefined:
      throw notABackup(path, await readBuffer(file, path, 0, BACKUP_PREFIX_BYTES));
    case 'other-version':
      throw new RecoveryRefused(
        'other-version',
        `${path} has backup format ${head.version}, which this version cannot read. Use the version that created it.`,
      );
    case 'damaged':
      return { service: null, parts: [], damage: head.why };
    case 'service':
      return readServiceLayout(file, path, head.header, head.contentAt);
    case 'header': {
      const part = partAt(0, head);
      return { service: null, parts: [part], damage: lengthProblem(await file.size(), part.end) };
    }
  }
}

async function readServiceLayout(
  file: DiskFile,
  path: string,
  service: ServiceBackupHeader,
  firstPartAt: number,
): Promise<BackupLayout> {
  const size = await file.size();
  const parts: BackupPart[] = [];
  let start = firstPartAt;
  for (const { group, clusterId } of service.groups) {
    if (start >= size) return { service, parts, damage: `it is truncated, and ends before group ${group}` };
    const head = await readHead(file, path, start);
    if (head?.kind !== 'header' || head.header.group !== group || head.header.clusterId !== clusterId) {
      const why = head?.kind === 'damaged' ? head.why : `byte ${start} does not begin its backup`;
      return { service, parts, damage: `in group ${group}, ${why}` };
    }
    const part = partAt(start, head);
    parts.push(part);
    start = part.end + BACKUP_TRAILER_BYTES;
  }
  return { service, parts, damage: lengthProblem(size, start - BACKUP_TRAILER_BYTES) };
}

function partAt(start: number, { header, contentAt }: Pick<BackupPart, 'header' | 'contentAt'>): BackupPart {
  return { header, start, contentAt, end: contentAt + header.size };
}

/** Returns null if the backup signature is not at `offset`. */
async function readHead(
  file: DiskFile,
  path: string,
  offset: number,
): Promise<(DecodedHead & { readonly contentAt: number }) | null> {
  const prefix = await readBuffer(file, path, offset, BACKUP_PREFIX_BYTES);
  const found = decodeBackupPrefix(prefix);
  if (found.kind === 'not-a-backup') return null;
  const text = await readBuffer(file, path, offset + BACKUP_PREFIX_BYTES, found.headerBytes);
  return { ...decodeBackupHead(prefix, text), contentAt: offset + BACKUP_PREFIX_BYTES + text.length };
}

async function verify(
  file: DiskFile,
  path: string,
  { start, end }: BackupPart,
  signal?: AbortSignal,
): Promise<void> {
  const digest = sha256();
  for await (const bytes of bytesOf(file, { from: start, to: end, signal })) digest.update(bytes);
  const trailer = await readBuffer(file, path, end, BACKUP_TRAILER_BYTES);
  if (!encodeBackupTrailer(digest).equals(trailer)) throw damaged(path, CHECKSUM_MISMATCH);
}

/** Returns why a backup whose content ends at the offset `end` cannot have this size, or null if it can. */
function lengthProblem(size: number, end: number): string | null {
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
  for (let offset = from; offset < to;) {
    signal?.throwIfAborted();
    const bytes = await file.read(offset, Math.min(sizes.sequentialReadBytes, to - offset));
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
    throw unreadable(path, cause);
  }
}

/** The first bytes of a compressed file, in hex. */
const COMPRESSION_SIGNATURES: Readonly<Record<string, string>> = {
  gzip: '1f8b',
  zstd: '28b52ffd',
  xz: 'fd377a585a00',
  bzip2: '425a68',
  lz4: '04224d18',
  zip: '504b0304',
};

function notABackup(path: string, start: Buffer): RecoveryRefused {
  const hex = start.toString('hex');
  const [format] = Object.entries(COMPRESSION_SIGNATURES).find(([, bytes]) => hex.startsWith(bytes)) ?? [];
  return new RecoveryRefused(
    'not-a-backup',
    format === undefined
      ? `${path} is not a Kontiki backup: it does not start with the backup signature`
      : `${path} is compressed with ${format}: decompress it, and pass the result`,
  );
}

function unreadable(path: string, cause: unknown): RecoveryRefused {
  let why = messageOf(cause);
  if (codeOf(cause) === 'ENOENT') why = 'there is no such file';
  if (codeOf(cause) === 'EISDIR')
    why = "it is a directory, and not a backup. For a member's directory, see `kontiki recover --help`";
  return new RecoveryRefused('unreadable', `${path}: ${why}`, { cause });
}

function damaged(path: string, why: string): RecoveryRefused {
  return new RecoveryRefused('damaged', `${path} is damaged: ${why}. Use another backup.`);
}
