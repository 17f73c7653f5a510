import type { GroupId } from '../../raft/identity.ts';
import type { Backend } from './backends/backend.ts';
import { makeBackend } from './backends/make-backend.ts';
import { puttingAsideFirst, unreadableShard } from './backends/unreadable.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import { FoundBlocks } from './found-blocks.ts';
import type { MarkFile } from './mark-file.ts';
import { freeFolder } from './put-aside.ts';
import { noFolder, scanShard } from './scan-shard.ts';
import { Shard } from './shard.ts';
import type { ShardHost } from './shard-host.ts';

export interface OpenedShard {
  readonly shard: Shard;
  readonly found: FoundBlocks;
  /** For each group whose log tail is lost, the number of a block that was lost with it. */
  readonly lostNumbers: Map<GroupId, number>;
}

export interface ShardPlace
  extends Pick<FileStorageSettings, 'directory' | 'doors' | 'backend' | 'segmentBytes' | 'logOnly'> {
  readonly seed: number;
  readonly number: number;
  /**
   * Whether the shard's folder exists. It is created before the identity file, so a missing folder was lost
   * with all its content.
   */
  readonly isThere: boolean;
}

export function shardName(number: number): string {
  return `shard-${number}`;
}

/**
 * Opens and scans a shard. Unreadable data counts as missing. Nothing is changed before the first write, and
 * not even a missing folder is recreated, so the evidence of damage stays until the replica starts relying on
 * what is left.
 */
export async function openShard(place: ShardPlace, marks: MarkFile, host: ShardHost): Promise<OpenedShard> {
  const backend = place.isThere ? await backendOf(place) : null;
  const name = shardName(place.number);
  const scan =
    backend === null
      ? unreadableShard(noFolder(name))
      : await scanShard(backend, name, { isThorough: place.logOnly === true });
  const lostNumbers = new Map<GroupId, number>();
  const replace = async (): Promise<Backend> => {
    await markLost(lostNumbers, marks);
    if (host.failure !== null) throw host.failure;
    return backend === null ? begin(place) : putAside(backend, place);
  };
  const isWhole = backend !== null && scan.unreadable === null;
  const used = isWhole ? backend : puttingAsideFirst(backend, replace);
  return { shard: new Shard(used, host), found: new FoundBlocks(scan), lostNumbers };
}

/**
 * Raises the durability watermarks of groups with a lost tail, before the unreadable data is quarantined.
 * That data may be the only evidence of the loss, so each watermark must first point at a durable block that
 * is missing. After a crash at any later step, recovery still finds the tail lost. If a group never had that
 * block, the only cost is that it recovers its log from a leader.
 */
async function markLost(lostNumbers: ReadonlyMap<GroupId, number>, marks: MarkFile): Promise<void> {
  for (const [group, lost] of lostNumbers) {
    marks.set(group, { durableNumber: Math.max(lost, marks.find(group).durableNumber) });
  }
  await marks.settle();
}

async function putAside(backend: Backend, { directory, doors, number }: ShardPlace): Promise<Backend> {
  const { disk } = doors;
  const folder = `${directory}/${await freeFolder(disk, directory)}`;
  await disk.makeDirectory(folder);
  await disk.syncDirectory(directory);
  await backend.putAside(`${folder}/${shardName(number)}`);
  await disk.syncDirectory(folder);
  await disk.syncDirectory(directory);
  return backend;
}

async function begin(place: ShardPlace): Promise<Backend> {
  const backend = await backendOf(place);
  await place.doors.disk.syncDirectory(place.directory);
  await backend.scan({ isThorough: false });
  return backend;
}

async function backendOf(place: ShardPlace): Promise<Backend> {
  const folder = `${place.directory}/${shardName(place.number)}`;
  await place.doors.disk.makeDirectory(folder);
  return makeBackend(place, folder, place.seed);
}
