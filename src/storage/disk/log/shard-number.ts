import { crc32 } from '../../../platform/checksum.ts';
import type { GroupId } from '../../../raft/identity.ts';

/**
 * Returns the shard that stores a group's log. The mapping is not recorded on disk, so this function must
 * never change.
 */
export function shardNumberOf(group: GroupId, shards: number): number {
  return crc32(Buffer.from(group, 'latin1')) % shards;
}
