import type { GroupId } from '../raft/identity.ts';
import type { StorageIdentity, StorageInstance } from '../storage/contract.ts';
import type { StorageFailed } from '../storage/errors.ts';
import type { GroupRegistry } from './group-registry.ts';

/**
 * The group of a replica that was given no `group` option. Its cluster id is also the storage's, so a host
 * and a standalone node can open each other's directories.
 */
export const DEFAULT_GROUP: GroupId = 'default';

/** One opening of the storage that several groups share. */
export class SharedInstance {
  readonly storage: StorageInstance;
  readonly registry: GroupRegistry;
  /** The names of the logs that have been opened in this instance. */
  readonly opened = new Set<GroupId>();
  /** The failure that requires every group to reopen the storage, or null if there has been none. */
  failure: StorageFailed | null = null;
  #resolveFailed: (failure: StorageFailed) => void = () => {};
  /** Resolves with the failure when this instance fails. */
  readonly failed = new Promise<StorageFailed>((resolve) => {
    this.#resolveFailed = resolve;
  });

  constructor(storage: StorageInstance, registry: GroupRegistry) {
    this.storage = storage;
    this.registry = registry;
    storage.failed.then((failure) => this.fail(failure));
  }

  /**
   * The identity that the host presents to peers and clients, which refuse a host of another cluster. A
   * storage keeps its first cluster id forever, while a new disk gets the current id of the group `default`.
   * A host whose `default` group was removed or now belongs to another cluster therefore presents no cluster
   * id. If it presented the new id, hosts that adopt a restored `default` one after another would refuse each
   * other in all groups.
   */
  get identity(): StorageIdentity {
    const { identity } = this.storage;
    const defaultGroupChanged =
      this.registry.isTaken(DEFAULT_GROUP) &&
      this.registry.find(DEFAULT_GROUP)?.clusterId !== identity.clusterId;
    return defaultGroupChanged ? { ...identity, clusterId: null } : identity;
  }

  /**
   * Copies the first cluster id of the group `default` from the registry to the storage. A process can crash
   * between the two writes, so this also runs on every open.
   */
  async followDefaultGroup(): Promise<void> {
    const record = this.registry.find(DEFAULT_GROUP);
    if (record === null || record.clusterId === null || record.incarnation !== null) return;
    if (this.storage.identity.clusterId === null) await this.storage.adoptCluster(record.clusterId);
  }

  fail(failure: StorageFailed): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.#resolveFailed(failure);
  }
}
