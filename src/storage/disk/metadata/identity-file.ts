import { crc32 } from '../../../platform/bytes/checksum.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { ClusterId, Incarnation, NodeId } from '../../../raft/identity.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import { readRecordFile, replaceRecordFile } from '../format/record.ts';

/** The on-disk format version. In version 1, cluster configurations had no `id` and no `retired` list. */
export const FORMAT_VERSION = 2;
const NAME = 'identity';
/**
 * The identity file uses a fixed checksum seed, because the seed of all other files is derived from its
 * content.
 */
const SEED = 0;

/**
 * The content of the identity file, which says which replica a directory belongs to. The file is replaced
 * atomically on every open.
 */
export interface IdentityRecord {
  readonly format: number;
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /**
   * The boot number: a count of how often the storage was opened. It is 0 while the directory's previous data
   * is being wiped or moved to quarantine.
   */
  readonly boot: number;
  readonly clusterId: ClusterId | null;
  readonly shards: number;
  readonly backend: 'files' | 'level';
  /**
   * Present if this storage was started empty after a damaged one in the same directory was moved aside (see
   * quarantine.ts).
   */
  readonly putAside?: {
    /** The name of the subfolder that holds the quarantined data. */
    readonly folder: string;
    readonly why: string;
    /** True once all files of the old, damaged storage have been moved into the quarantine folder. */
    readonly isMoved: boolean;
  };
}

/**
 * Derives the seed of a storage's checksums from its incarnation (the unique id it got when created), so that
 * files and blocks of another storage fail verification.
 */
export function seedOf(incarnation: Incarnation): number {
  return crc32(Buffer.from(incarnation, 'latin1'));
}

/**
 * Creates the identity record of a new or emptied storage, with a new incarnation id.
 *
 * @param putAside - The record of an earlier quarantine of damaged data, which every later identity in the
 *   directory keeps.
 */
export function newIdentity(
  { platform, shards, backend }: FileStorageSettings,
  id: NodeId,
  putAside?: IdentityRecord['putAside'],
): IdentityRecord {
  const incarnation = Buffer.from(platform.random.bytes(8)).toString('hex');
  const fresh = { format: FORMAT_VERSION, id, incarnation, boot: 0, clusterId: null, shards, backend };
  return putAside === undefined ? fresh : { ...fresh, putAside };
}

export type FoundIdentity =
  | { readonly kind: 'none' }
  | { readonly kind: 'damaged' }
  | { readonly kind: 'found'; readonly identity: IdentityRecord };

export async function readIdentity(disk: Disk, directory: string, name = NAME): Promise<FoundIdentity> {
  const record = await readRecordFile(disk, `${directory}/${name}`, SEED);
  if (record.kind === 'blank') return { kind: 'none' };
  if (record.kind === 'invalid') return { kind: 'damaged' };
  return { kind: 'found', identity: record.value as IdentityRecord };
}

export function writeIdentity(disk: Disk, directory: string, identity: IdentityRecord): Promise<void> {
  return replaceRecordFile(disk, { directory, name: NAME }, identity, SEED);
}
