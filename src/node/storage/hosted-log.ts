import type { GroupId } from '../../raft/identity.ts';
import type { StorageInstance } from '../../storage/contract.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { openRegistry, REGISTRY } from '../../storage/log-records.ts';

/**
 * Stops a standalone node from opening a group whose log a `RaftHost` has changed. A standalone node uses the
 * log named after its group and the storage's own identity, but a host may have given the group another log,
 * incarnation or cluster id. The node would then continue with an abandoned log or under the wrong identity.
 *
 * @throws StorageRefused if the host's registry shows such a change.
 */
export async function refuseHostedLog(instance: StorageInstance, group: GroupId): Promise<void> {
  if (group === REGISTRY || instance.groups?.includes(REGISTRY) !== true) return;
  const { records } = await openRegistry(instance);
  const record = records.find(group) ?? records.of(group);
  if (record === null) return;
  const { id, clusterId } = instance.identity;
  const usesDefaultLog = record.use === 'live' && record.log === record.group;
  if (usesDefaultLog && record.incarnation === null && record.clusterId === clusterId) return;
  throw new StorageRefused(
    'wrong-options',
    `replica ${id}: the storage belongs to a host, and only the host knows the current state of group ${group} in it. Open it with \`RaftHost\`.`,
  );
}
