import { GroupRegistry } from '../../host/group-registry.ts';
import { SERVICE_MEMBER } from '../../raft/membership/configuration.ts';
import { offlineSettings, openDirectory } from '../../storage/disk/file-storage.ts';
import type { FileStorageInstance } from '../../storage/disk/file-storage-instance.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { DEFAULT_GROUP } from '../../storage/log-records.ts';
import {
  configurationOf,
  type InitialState,
  type NewCluster,
  refuseSharedDirectory,
  writeInitialState,
  type writeNewCluster,
} from '../../storage/offline/new-cluster.ts';
import type { NewMember } from '../../storage/offline/new-members.ts';

type Layout = Parameters<typeof writeNewCluster>[1];
type AddGroup = (state: InitialState) => Promise<NewCluster>;

interface NewHost extends NewMember {
  readonly storage: FileStorageInstance;
  readonly registry: GroupRegistry;
}

/** The result of restoring or recovering a service. */
export interface NewService {
  readonly groups: readonly NewCluster[];
  /** Every fencing token of the new service is above this number. */
  readonly tokenFloor: number;
}

/**
 * Writes a directory `<folder>/<id>` that `start()` opens for each member. `fill` adds the groups, each of which becomes
 * a new cluster. The safety argument of `writeNewCluster` holds for every one of them.
 */
export async function writeNewService<T>(layout: Layout, fill: (add: AddGroup) => Promise<T>): Promise<T> {
  const { folder, members, backend, shards, platform } = layout;
  const storages: FileStorageInstance[] = [];
  const hosts: NewHost[] = [];
  try {
    for (const { id, address } of members) {
      await refuseSharedDirectory(platform.disk, folder, id);
      const settings = { ...offlineSettings, directory: `${folder}/${id}/raft`, backend, shards, platform };
      const storage = await openDirectory(settings, { id, isShared: true });
      storages.push(storage);
      hosts.push({ id, address, storage, registry: await GroupRegistry.open(storage) });
    }
    // A storage syncs only its own parent, so a power cut could still remove the members' directories.
    await platform.disk.syncDirectory(folder);
    return await fill((state) =>
      addGroup(hosts, state, Buffer.from(platform.random.bytes(8)).toString('hex')),
    );
  } finally {
    for (const { registry } of hosts) await registry.close();
    // Everything that was written is already durable.
    await Promise.allSettled(storages.map((storage) => storage.close()));
  }
}

async function addGroup(
  hosts: readonly NewHost[],
  state: InitialState,
  clusterId: string,
): Promise<NewCluster> {
  const { group } = state;
  const members = hosts.map(({ id, address, storage }) => ({
    id,
    address,
    incarnation: storage.identity.incarnation,
  }));
  const voters = members.map((member) => ({ ...member, metadata: { [SERVICE_MEMBER]: 'true' } }));
  const bootstrap = { clusterId, configuration: configurationOf(voters, state.snapshot) };
  let last = { index: 0, term: 0 };
  for (const { storage, registry } of hosts) {
    if (group === DEFAULT_GROUP) await storage.adoptCluster(clusterId);
    last = await writeInitialState(storage, state, bootstrap);
    await registry.append([{ group, log: group, use: 'live', incarnation: null, clusterId }]);
  }
  return { ...bootstrap, group, members, last };
}

/** @throws RecoveryRefused if `start()` would not open one of the groups. */
export function refuseOtherGroups(groups: readonly string[]): void {
  const other = groups.find((group) => ![DEFAULT_GROUP, 'sql', 'machine'].includes(group));
  if (other === undefined) return;
  throw new RecoveryRefused(
    'wrong-options',
    `found the group ${other}, but a service has only the groups default, sql and machine`,
  );
}
