import type { GroupId } from '../../raft/identity.ts';
import type { StorageInstance } from '../../storage/contract.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { openRegistry, REGISTRY } from '../../storage/log-records.ts';

/**
 * A single node takes the log of its group's name, and is who the storage is. A host may have given the group another log,
 * incarnation or cluster: the node would go on with a log that was given up, or as a server that it is not.
 *
 * @throws StorageRefused then.
 */
export async function refuseHostedLog(instance: StorageInstance, group: GroupId): Promise<void> {
  if (group === REGISTRY || instance.groups?.includes(REGISTRY) !== true) return;
  const { records } = await openRegistry(instance);
  const record = records.find(group) ?? records.of(group);
  if (record === null) return;
  const { id, clusterId } = instance.identity;
  const isInPlace = record.use === 'live' && record.log === record.group;
  if (isInPlace && record.incarnation === null && record.clusterId === clusterId) return;
  throw new StorageRefused(
    'wrong-options',
    `replica ${id}: the storage is a host's, which alone knows what became of group ${group} there. Open it with \`RaftHost\`.`,
  );
}
