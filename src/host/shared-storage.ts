import type { GroupId, NodeId } from '../raft/identity.ts';
import { emptyConfiguration } from '../raft/membership/configuration.ts';
import type { Storage, StorageIdentity, StorageSpace } from '../storage/contract.ts';
import { StorageFailed } from '../storage/errors.ts';
import type { LogRecord } from '../storage/log-records.ts';
import { GroupRegistry } from './group-registry.ts';
import { SharedInstance } from './shared-instance.ts';

/**
 * A storage shared by the replicas of several groups. It is opened once for all of them, and reopened once
 * for all of them after it fails. The first caller starts the opening, and the others wait for it.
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

  /** @param onIdentity - Called with the storage's identity after each open and whenever it changes. */
  constructor(storage: Storage, id: NodeId, onIdentity: (identity: StorageIdentity) => void) {
    this.#storage = storage;
    this.#id = id;
    this.#onIdentity = onIdentity;
  }

  /**
   * Returns the open storage. If the storage has not been opened yet or has failed, it is opened (again)
   * first.
   *
   * @throws StorageRefused, and any other error that the storage throws.
   */
  async open(): Promise<SharedInstance> {
    if (this.#instance !== null && this.#instance.failure === null) return this.#instance;
    this.#opening ??= this.#openNext().finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  /**
   * Subscribes to reports of free disk space. The listener is called at once with the latest report, if there
   * is one.
   */
  addSpaceListener(listener: (space: StorageSpace) => void): void {
    this.#listeners.add(listener);
    if (this.#space !== null) listener(this.#space);
  }

  removeSpaceListener(listener: (space: StorageSpace) => void): void {
    this.#listeners.delete(listener);
  }

  identityChanged({ identity }: SharedInstance): void {
    this.#onIdentity(identity);
  }

  /** Deletes a group's data from this storage. The group's replica must not be open. */
  async remove(group: GroupId): Promise<void> {
    const instance = await this.open();
    const { registry, storage } = instance;
    const known = registry.find(group);
    // A group without a registry record has data only if a standalone node left its log here. There is
    // nothing to delete if the storage never joined a cluster, or if the registry already accounts for that
    // log name.
    if (known === null && (storage.identity.clusterId === null || registry.isTaken(group))) return;
    const unregistered = { group, log: group, incarnation: null, clusterId: null };
    await registry.append([{ ...(known ?? unregistered), use: 'gone' }]);
    this.identityChanged(instance);
    await this.clear(instance);
  }

  /**
   * Frees the disk space of logs that are no longer needed. A log that cannot be cleared now is tried again
   * when the storage is reopened. Callers need not await the result.
   */
  clear(instance: SharedInstance): Promise<void> {
    this.#clearing = this.#clearing.then(async () => {
      for (const record of instance.registry.unusedLogs()) await clearLog(instance, record).catch(() => {});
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

/**
 * Frees the space of a log that is no longer needed, by replacing all its contents with an empty snapshot.
 * This uses only operations that every storage has. If it is interrupted, it starts over the next time the
 * storage is opened.
 */
async function clearLog({ storage, registry, opened }: SharedInstance, record: LogRecord): Promise<void> {
  const { log: name } = record;
  // A storage without `closeLog` can open each log only once, so skip a log that has already been opened. It
  // is cleared after the whole storage is reopened.
  if (storage.closeLog === undefined && opened.has(name)) return;
  const snapshots = storage.snapshots(name);
  const snapshot = await snapshots.latest();
  opened.add(name);
  const log = await storage.openLog(name, { snapshot });
  const { hardState, floor, lastIndex, damage } = log.recovered;
  // A log whose stored term is still 0 has never received an entry, so there is nothing to clear.
  if (hardState.term > 0) {
    const ends = [lastIndex, floor.index, damage?.end?.index ?? 0, snapshot?.index ?? 0];
    const at = { index: Math.max(...ends) + 1, term: hardState.term, configuration: emptyConfiguration };
    await snapshots.write(at, []);
    const { boot } = storage.identity;
    const missing = { term: hardState.term, index: null };
    await log.write({
      writeId: { boot, sequence: 1 },
      // A damaged log may be overwritten only if the hard state durably records that entries are missing.
      ...(damage === null ? {} : { hardState: { ...hardState, missing } }),
      entries: [],
      floor: at,
    });
  }
  await storage.closeLog?.(name);
  await registry.append([{ ...record, use: 'cleared' }]);
}
