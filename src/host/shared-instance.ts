import type { GroupId } from '../raft/identity.ts';
import type { StorageIdentity, StorageInstance } from '../storage/contract.ts';
import type { StorageFailed } from '../storage/errors.ts';
import type { GroupRegistry } from './group-registry.ts';

/** The group of a replica that was told none. Its cluster is the storage's own, so that a host and a single node can take each other's place. */
export const DEFAULT_GROUP: GroupId = 'default';

/** One open of the storage that several groups use. */
export class SharedInstance {
  readonly storage: StorageInstance;
  readonly registry: GroupRegistry;
  /** The logs that were opened, by their names. */
  readonly opened = new Set<GroupId>();
  /** Why every group has to open the storage anew; null while all is well. */
  failure: StorageFailed | null = null;
  #tellFailed: (failure: StorageFailed) => void = () => {};
  /** Resolves then. */
  readonly failed = new Promise<StorageFailed>((resolve) => {
    this.#tellFailed = resolve;
  });

  constructor(storage: StorageInstance, registry: GroupRegistry) {
    this.storage = storage;
    this.registry = registry;
    storage.failed.then((failure) => this.fail(failure));
  }

  /**
   * Who the host is to peers and clients, which refuse one of another cluster. A storage keeps its first cluster for ever, and a new disk
   * gets the present one of `default`. So a host whose `default` is gone, or is another cluster by now, tells none. Were it to tell the
   * new one, hosts that adopt a restored `default` one after the other would refuse each other, in all groups.
   */
  get identity(): StorageIdentity {
    const { identity } = this.storage;
    const hasMovedOn =
      this.registry.isTaken(DEFAULT_GROUP) &&
      this.registry.find(DEFAULT_GROUP)?.clusterId !== identity.clusterId;
    return hasMovedOn ? { ...identity, clusterId: null } : identity;
  }

  /** The storage takes the first cluster of `default`, once that is noted. A process may end between the two, so each open sees to it too. */
  async followDefaultGroup(): Promise<void> {
    const record = this.registry.find(DEFAULT_GROUP);
    if (record === null || record.clusterId === null || record.incarnation !== null) return;
    if (this.storage.identity.clusterId === null) await this.storage.adoptCluster(record.clusterId);
  }

  fail(failure: StorageFailed): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.#tellFailed(failure);
  }
}
