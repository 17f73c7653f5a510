import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Storage, StorageIdentity, StorageSpace } from '../storage/contract.ts';
import { StorageFailed } from '../storage/errors.ts';
import { clearLog } from './clear-log.ts';
import { GroupRegistry } from './group-registry.ts';
import { SharedInstance } from './shared-instance.ts';

/**
 * A storage that one replica of each of several groups uses. It is opened once for all of them, and once again for all of them after it
 * failed as a whole: whoever asks first begins, and the others wait for that.
 */
export class SharedStorage {
  readonly #storage: Storage;
  readonly #id: NodeId;
  readonly #onIdentity: (identity: StorageIdentity) => void;
  readonly #listeners = new Set<(space: StorageSpace) => void>();
  #space: StorageSpace | null = null;
  #instance: SharedInstance | null = null;
  #opening: Promise<SharedInstance> | null = null;
  #clearing: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** @param onIdentity - told who the storage is after each open, and when that changes. */
  constructor(storage: Storage, id: NodeId, onIdentity: (identity: StorageIdentity) => void) {
    this.#storage = storage;
    this.#id = id;
    this.#onIdentity = onIdentity;
  }

  /** The instance that is open, or the next one. @throws StorageRefused and whatever else the storage throws. */
  async open(): Promise<SharedInstance> {
    if (this.#instance !== null && this.#instance.failure === null) return this.#instance;
    this.#opening ??= this.#openNext().finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  /** For as long as it is not left. It is told at once what was heard last. */
  hearOfSpace(listener: (space: StorageSpace) => void): void {
    this.#listeners.add(listener);
    if (this.#space !== null) listener(this.#space);
  }

  leave(listener: (space: StorageSpace) => void): void {
    this.#listeners.delete(listener);
  }

  identityChanged({ identity }: SharedInstance): void {
    this.#onIdentity(identity);
  }

  /** The group is not here any more. No replica of it is open. */
  async remove(group: GroupId): Promise<void> {
    const instance = await this.open();
    const { registry, storage } = instance;
    const known = registry.find(group);
    // Only a single node leaves a log here of which nothing is noted.
    if (known === null && (storage.identity.clusterId === null || registry.isTaken(group))) return;
    const left = { group, log: group, incarnation: null, clusterId: null };
    await registry.note([{ ...(known ?? left), use: 'gone' }]);
    this.identityChanged(instance);
    await this.clear(instance);
  }

  /** Gives back the room of logs that nobody needs. What does not succeed is left to the next instance, and nobody has to wait. */
  clear(instance: SharedInstance): Promise<void> {
    this.#clearing = this.#clearing.then(async () => {
      for (const record of instance.registry.gone()) await clearLog(instance, record).catch(() => {});
    });
    return this.#clearing;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#opening?.catch(() => {});
    await this.#clearing;
    await this.#instance?.storage.close();
  }

  async #openNext(): Promise<SharedInstance> {
    await this.#instance?.storage.close().catch(() => {});
    this.#instance = null;
    if (this.#isClosed) throw new StorageFailed('the host is closed');
    const storage = await this.#storage.open({
      id: this.#id,
      isShared: true,
      onSpace: (space) => {
        this.#space = space;
        for (const listener of this.#listeners) listener(space);
      },
    });
    try {
      const instance = new SharedInstance(storage, await GroupRegistry.open(storage));
      await instance.followDefaultGroup();
      this.#instance = instance;
      this.identityChanged(instance);
      this.clear(instance);
      return instance;
    } catch (error) {
      await storage.close().catch(() => {});
      throw error;
    }
  }
}
