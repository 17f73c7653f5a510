import { crc32 } from '../platform/bytes/checksum.ts';
import type { Digest } from '../platform/bytes/digest.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { ClusterId, GroupId } from '../raft/identity.ts';
import { parseConfigurationValue, plainConfiguration } from '../raft/log/entry-codec.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';

/**
 * The layout of a backup file:
 *
 *    16  magic
 *     4  version       \
 *     4  header length  |  little-endian; the checksum covers the whole head except itself
 *     4  head checksum /
 *        header        JSON
 *        content       the snapshot content, `size` bytes
 *    32  SHA-256       covers all preceding bytes
 *
 * The trailing digest is mandatory, so a truncated backup never looks complete. Magic, version, length and
 * checksum have the same position in every format version, so that an unsupported version can be
 * distinguished from a damaged file.
 *
 * Version 2 is the backup of a whole service. Its header lists the groups, and is followed by a complete backup of
 * version 1 for each of them, in that order.
 */
const MAGIC = Buffer.from('kontiki backup\r\n', 'latin1');
const VERSION = 1;
const SERVICE_VERSION = 2;
export const BACKUP_PREFIX_BYTES = MAGIC.length + 12;
export const BACKUP_TRAILER_BYTES = 32;
/** An upper bound on the header length, so that a corrupt length field cannot cause a huge allocation. */
const HEADER_BYTES_MAX = 16 * 1024 * 1024;

/** Describes the snapshot that a backup contains, and the cluster and group it came from. */
export interface BackupHeader extends SnapshotMeta {
  /** The cluster from which the backup was taken. */
  readonly clusterId: ClusterId;
  readonly group: GroupId;
}

/** Describes the backup of a whole service. */
export interface ServiceBackupHeader {
  /** When the backup began, in milliseconds since the Unix epoch. */
  readonly takenAt: number;
  readonly groups: readonly Pick<BackupHeader, 'group' | 'clusterId'>[];
}

export function encodeServiceBackupHead({ takenAt, groups }: ServiceBackupHeader): Buffer {
  return encodeHead(SERVICE_VERSION, {
    takenAt,
    groups: groups.map(({ group, clusterId }) => ({ group, clusterId })),
  });
}

/** Encodes the start of a backup: the fixed-size prefix followed by the JSON header. */
export function encodeBackupHead(header: BackupHeader): Buffer {
  const { clusterId, group, index, term, configuration, size, digest } = header;
  const plain = {
    clusterId,
    group,
    index,
    term,
    configuration: plainConfiguration(configuration),
    size,
    digest,
  };
  return encodeHead(VERSION, plain);
}

function encodeHead(version: number, plain: object): Buffer {
  const text = Buffer.from(JSON.stringify(plain), 'utf8');
  const prefix = Buffer.alloc(BACKUP_PREFIX_BYTES);
  prefix.set(MAGIC);
  prefix.writeUInt32LE(version, MAGIC.length);
  prefix.writeUInt32LE(text.length, MAGIC.length + 4);
  prefix.writeUInt32LE(headChecksum(prefix, text), MAGIC.length + 8);
  return Buffer.concat([prefix, text]);
}

/**
 * Finishes the SHA-256 digest of everything written to a backup so far, and returns it as the backup's last
 * bytes.
 */
export function encodeBackupTrailer(digest: Digest): Buffer {
  return Buffer.from(digest.finish(), 'hex');
}

export type BackupPrefix =
  { readonly kind: 'not-a-backup' } | { readonly kind: 'found'; readonly headerBytes: number };

/**
 * Checks the magic and reads the header length from a file's first bytes. The checksum is not verified yet.
 */
export function decodeBackupPrefix(prefix: Buffer): BackupPrefix {
  const isMagic = prefix.subarray(0, MAGIC.length).equals(MAGIC.subarray(0, prefix.length));
  if (!isMagic || prefix.length === 0) return { kind: 'not-a-backup' };
  if (prefix.length < BACKUP_PREFIX_BYTES) return { kind: 'found', headerBytes: 0 };
  return { kind: 'found', headerBytes: Math.min(prefix.readUInt32LE(MAGIC.length + 4), HEADER_BYTES_MAX) };
}

export type DecodedHead =
  | { readonly kind: 'header'; readonly header: BackupHeader }
  | { readonly kind: 'service'; readonly header: ServiceBackupHeader }
  | { readonly kind: 'other-version'; readonly version: number }
  | { readonly kind: 'damaged'; readonly why: string };

/**
 * Verifies and decodes the prefix and header of a backup. `text` holds the header bytes: as many as the
 * prefix specifies, or fewer if the file ends early.
 */
export function decodeBackupHead(prefix: Buffer, text: Buffer): DecodedHead {
  if (prefix.length < BACKUP_PREFIX_BYTES)
    return { kind: 'damaged', why: 'the file ends before its header begins' };
  if (text.length !== prefix.readUInt32LE(MAGIC.length + 4)) {
    return { kind: 'damaged', why: 'the file ends inside its header, or the header length is corrupt' };
  }
  if (headChecksum(prefix, text) !== prefix.readUInt32LE(MAGIC.length + 8)) {
    return { kind: 'damaged', why: 'its header checksum does not match' };
  }
  const version = prefix.readUInt32LE(MAGIC.length);
  if (version !== VERSION && version !== SERVICE_VERSION) return { kind: 'other-version', version };
  try {
    const value: unknown = JSON.parse(text.toString('utf8'));
    if (version === SERVICE_VERSION) return { kind: 'service', header: parseServiceHeader(value) };
    return { kind: 'header', header: parseHeader(value) };
  } catch (error) {
    return { kind: 'damaged', why: `its header is invalid: ${messageOf(error)}` };
  }
}

function headChecksum(prefix: Buffer, text: Buffer): number {
  return crc32(text, crc32(prefix.subarray(0, MAGIC.length + 8)));
}

type HeaderFields = Record<keyof BackupHeader | keyof ServiceBackupHeader, unknown>;

function parseHeader(value: unknown): BackupHeader {
  const fields = value as HeaderFields;
  return {
    ...parseOrigin(fields),
    index: integerField(fields, 'index', 1),
    term: integerField(fields, 'term', 1),
    configuration: parseConfigurationValue(fields.configuration, 'configuration'),
    size: integerField(fields, 'size', 0),
    digest: stringField(fields, 'digest', /^[0-9a-f]{64}$/),
  };
}

function parseServiceHeader(value: unknown): ServiceBackupHeader {
  const fields = value as HeaderFields;
  if (!Array.isArray(fields.groups) || fields.groups.length === 0) throw new Error('it lists no groups');
  return { takenAt: integerField(fields, 'takenAt', 0), groups: fields.groups.map(parseOrigin) };
}

function parseOrigin(fields: HeaderFields): Pick<BackupHeader, 'clusterId' | 'group'> {
  return {
    clusterId: stringField(fields, 'clusterId', /^[0-9a-f]{16}$/),
    group: stringField(fields, 'group', /^[A-Za-z0-9._-]{1,64}$/),
  };
}

function stringField(fields: HeaderFields, name: keyof HeaderFields, pattern: RegExp): string {
  const value = fields[name];
  if (typeof value !== 'string' || !pattern.test(value)) throw new Error(`${name} is ${String(value)}`);
  return value;
}

function integerField(fields: HeaderFields, name: keyof HeaderFields, min: number): number {
  const value = fields[name];
  if (!Number.isSafeInteger(value) || (value as number) < min) throw new Error(`${name} is ${String(value)}`);
  return value as number;
}
