// An archive is a folder. Its files are named `NUMBER-DATE.backup` and `NUMBER-DATE.entries`, and the number grows with each file. A
// *series* is an ordinary backup and the files of entries that follow it. Such a file is a list of records, with little-endian numbers:
//
//     4  magic
//     1  kind      0 for the head, 1 for a batch of entries, 2 for a moment
//     1  group     the position of a batch's group in the head
//     4  length of the payload
//     4  CRC-32 of the payload
//     4  CRC-32 of the bytes above, which begins with the record's offset in the file as its value
//        payload   JSON, or a batch (common/admin/archive-protocol.ts)
//
// The head comes first. Each moment follows the entries up to it, and is appended only once those are durable. So a bad record
// that precedes an intact moment is damage, and any other is the torn end of a crash or of a copy.
import type { LogEnd } from '../../common/admin/archive-protocol.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';

export const ARCHIVE_VERSION = 1;

/** A state of all groups that promises what a backup does. */
export interface Moment {
  /** In milliseconds since the Unix epoch. It was read after the barriers, and grows within a file. */
  readonly date: number;
  /** For how long archives have run on this folder, by their monotonic clocks. */
  readonly runMs: number;
  /** The last entry of each group, in the order of the head. */
  readonly ends: readonly LogEnd[];
}

/** Why moments are missing before a file. */
export type GapCause = 'fell-behind' | 'log-replaced' | 'clock-jumped' | 'groups-changed' | 'damage';

/** The part of a head that all files of a series share. */
export interface Base {
  /** The name of the backup's file. */
  readonly backup: string;
  readonly backupBytes: number;
  readonly takenAt: number;
  readonly isService: boolean;
  /** In the order of the backup. The first group's cluster id stands for the whole cluster. */
  readonly groups: readonly {
    readonly group: GroupId;
    readonly clusterId: ClusterId;
    /** The index and the digest of the group's snapshot. */
    readonly index: Index;
    readonly digest: string;
    readonly environment: string | null;
  }[];
}

export interface Head extends Base, Pick<Moment, 'date' | 'runMs'> {
  readonly version: number;
  /** Names the archive in its reports to the members. */
  readonly id: string;
  /** Whether the entries begin at the backup, and not at the previous moment. */
  readonly isFirst: boolean;
  /** The last moment before this file's first, which has `date` and `runMs`. */
  readonly previous: { readonly file: string; readonly date: number } | null;
  readonly gap: GapCause | null;
}

export const clusterOf = ({ groups }: Base): ClusterId => groups[0]?.clusterId ?? '';

const FILE_NAME = /^(\d{10})-\d{8}T\d{6}Z\.(backup|entries|partial|expired)$/;

/** A backup is `partial` until it has been verified, and `expired` while its series is being deleted. */
export type FileKind = 'backup' | 'entries' | 'partial' | 'expired';

export const expiredName = (backup: string): string => backup.replace(/backup$/, 'expired');

export function fileName(number: number, date: number, kind: FileKind): string {
  const time = new Date(date).toISOString().replace(/[-:]|\.\d+/g, '');
  return `${String(number).padStart(10, '0')}-${time}.${kind}`;
}

/** Returns undefined for a file that is not the archive's. */
export const kindOf = (name: string): FileKind | undefined =>
  FILE_NAME.exec(name)?.[2] as FileKind | undefined;
export const numberOf = (name: string): number => Number(FILE_NAME.exec(name)?.[1] ?? 0);

export const MAGIC = Buffer.from('KTKA', 'latin1');
export const HEADER_BYTES = 18;
export const RecordKind = { head: 0, batch: 1, moment: 2 } as const;

export interface RecordHeader {
  readonly kind: number;
  readonly group: number;
  readonly length: number;
  readonly checksum: number;
}

export function encodeRecord(offset: number, kind: number, payload: Uint8Array, group = 0): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.set([...MAGIC, kind, group]);
  header.writeUInt32LE(payload.length, 6);
  header.writeUInt32LE(crc32(payload), 10);
  header.writeUInt32LE(headerChecksum(header, offset), 14);
  return Buffer.concat([header, payload]);
}

/** Returns null unless the bytes begin with an intact header of a record at this offset. */
export function parseHeader(bytes: Buffer, offset: number): RecordHeader | null {
  if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(14) !== headerChecksum(bytes, offset)) return null;
  if (MAGIC.compare(bytes, 0, MAGIC.length) !== 0) return null;
  const [kind = 0, group = 0] = bytes.subarray(4, 6);
  return { kind, group, length: bytes.readUInt32LE(6), checksum: bytes.readUInt32LE(10) };
}

const headerChecksum = (header: Buffer, offset: number): number =>
  crc32(header.subarray(0, 14), offset % 2 ** 32);
