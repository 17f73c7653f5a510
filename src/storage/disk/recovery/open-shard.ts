import { crc32 } from '../../../platform/bytes/checksum.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Backend } from '../backends/backend.ts';
import { makeBackend } from '../backends/make-backend.ts';
import { quarantineBeforeWrite, unreadableShard } from '../backends/unreadable.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import { Shard } from '../log/shard.ts';
import type { ShardHost } from '../log/shard-host.ts';
import type { WatermarkFile } from '../metadata/watermark-file.ts';
import { FoundBlocks } from './group-records.ts';
import { freeQuarantineFolder } from './quarantine.ts';
import { describeMissingFolder, scanShard } from './scan-shard.ts';

export interface OpenedShard {
  readonly shard: Shard;
  readonly found: FoundBlocks;
  /**
   * For each group that has lost the end of its log, the number of one of the missing blocks. It is recorded
   * on disk as evidence of the loss before unreadable data is moved to quarantine.
   */
  readonly lostNumbers: Map<GroupId, number>;
}

export interface ShardOptions
  extends Pick<FileStorageSettings, 'directory' | 'platform' | 'backend' | 'segmentBytes' | 'logOnly'> {
  readonly seed: number;
  readonly number: number;
  /**
   * Whether the storage shard's folder exists. It is created before the identity file, so if an existing
   * storage lacks it, it was lost with all its content.
   */
  readonly folderExists: boolean;
}

export function shardName(number: number): string {
  return `shard-${number}`;
}

/**
 * Opens a storage shard and scans its blocks. Unreadable data counts as missing. Nothing is changed before
 * the first write, and not even a missing folder is recreated, so every reopening detects the same damage
 * until the replica starts relying on what is left.
 */
export async function openShard(
  options: ShardOptions,
  marks: WatermarkFile,
  host: ShardHost,
): Promise<OpenedShard> {
  const backend = options.folderExists ? await backendOf(options) : null;
  const name = shardName(options.number);
  const scan =
    backend === null
      ? unreadableShard(describeMissingFolder(name))
      : await scanShard(backend, name, { isFullScan: options.logOnly === true });
  const lostNumbers = new Map<GroupId, number>();
  const replace = async (): Promise<Backend> => {
    await recordLostTails(lostNumbers, marks);
    if (host.failure !== null) throw host.failure;
    return backend === null ? createEmptyShard(options) : quarantineShard(backend, options);
  };
  const isReadable = backend !== null && scan.unreadable === null;
  const used = isReadable ? backend : quarantineBeforeWrite(backend, replace);
  return { shard: new Shard(used, host), found: new FoundBlocks(scan), lostNumbers };
}

/**
 * Durably records which groups have lost the end of their log, before the unreadable data is moved to
 * quarantine. That data may be the only evidence of the loss, so each group's durability watermark (its
 * highest durable block number) is first raised to a block that is missing. After a crash at any later step,
 * recovery still finds the tail lost. If a group never had that block, the only cost is that it recovers its
 * log from a leader.
 */
async function recordLostTails(
  lostNumbers: ReadonlyMap<GroupId, number>,
  marks: WatermarkFile,
): Promise<void> {
  for (const [group, lost] of lostNumbers) {
    marks.set(group, { durableNumber: Math.max(lost, marks.find(group).durableNumber) });
  }
  await marks.settle();
}

async function quarantineShard(
  backend: Backend,
  { directory, platform, number }: ShardOptions,
): Promise<Backend> {
  const { disk } = platform;
  const folder = `${directory}/${await freeQuarantineFolder(disk, directory)}`;
  await disk.makeDirectory(folder);
  await disk.syncDirectory(directory);
  await backend.quarantine(`${folder}/${shardName(number)}`);
  await disk.syncDirectory(folder);
  await disk.syncDirectory(directory);
  return backend;
}

async function createEmptyShard(options: ShardOptions): Promise<Backend> {
  const backend = await backendOf(options);
  await options.platform.disk.syncDirectory(options.directory);
  await backend.scan({ isFullScan: false });
  return backend;
}

async function backendOf(options: ShardOptions): Promise<Backend> {
  const folder = `${options.directory}/${shardName(options.number)}`;
  await options.platform.disk.makeDirectory(folder);
  return makeBackend(options, folder, options.seed);
}

/**
 * Returns the shard that stores a group's log. The mapping is not recorded on disk, so this function must
 * never change.
 */
export function shardNumberOf(group: GroupId, shards: number): number {
  return crc32(Buffer.from(group, 'latin1')) % shards;
}
