import { namesOthers, openStorage } from '../node/repair/lost-storage.ts';
import type { Clock } from '../platform/clock.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import { emptyConfiguration } from '../raft/membership/configuration.ts';
import type { BootstrapMember } from '../raft/message.ts';
import type { Storage, StorageIdentity, StorageOpenRequest, StorageSpace } from '../storage/contract.ts';
import { StorageFailed, StorageRefused } from '../storage/errors.ts';
import { localFilesOf } from '../storage/local-files.ts';
import { DEFAULT_GROUP, type LogRecord } from '../storage/log-records.ts';
import { GroupRegistry } from './group-registry.ts';
import { SharedInstance } from './shared-instance.ts';

/**
 * A storage shared by the replicas of several groups. It is opened once for all of them, and reopened once
 * for all of them after it fails. The first caller starts the opening, and the others wait for it.
 */
export class SharedStorage {
  readonly #storage: Storage;
  readonly #id: NodeId;
  readonly #members: readonly BootstrapMember[];
  readonly #clock: Clock;
  readonly #onIdentity: (identity: StorageIdentity) => void;
  readonly #listeners = new Set<(space: StorageSpace) => void>();
  #space: StorageSpace | null = null;
  #instance: SharedInstance | null = null;
  #opening: Promise<SharedInstance> | null = null;
  #clearing: Promise<void> = Promise.resolve();
  #isClosed = false;

  /**
   * @param onIdentity - Called with the storage's identity after each open and whenever it changes.
   * @param members - See `MEMBERS_OF_ALL_GROUPS`.
   */
  constructor(
    storage: Storage,
    id: NodeId,
    clock: Clock,
    onIdentity: (identity: StorageIdentity) => void,
    members: readonly BootstrapMember[] = [],
  ) {
    this.#members = members;
    this.#clock = clock;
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
    if (this.#instance?.failure === null || this.#instance?.files?.isHeld === true) return this.#instance;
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

  /** Checks whether the storage's files were deleted, so that its open groups may hold the last copies of their data. */
  async holdsLastCopy(): Promise<boolean> {
    const files = this.#instance?.files;
    await files?.findLoss();
    return files?.isHeld === true;
  }

  identityChanged({ identity }: SharedInstance): void {
    this.#onIdentity(identity);
  }

  /**
   * Deletes a group's data from this storage. The group's replica must not be open.
   *
   * @param movedCluster - If given, only this cluster is known to have its data elsewhere, so the quarantined logs
   *   of other clusters are kept.
   * @throws StorageFailed if some of the data could not be deleted. Another call then tries again.
   */
  async remove(group: GroupId, movedCluster?: ClusterId): Promise<void> {
    const instance = await this.open();
    const { registry, storage } = instance;
    // A group without a record may have a log that a standalone node left, or one that has not joined a cluster
    // yet. An empty `default` log is left alone, because its record would cost the host its cluster id.
    const hasUnregisteredLog =
      (storage.identity.clusterId !== null && registry.mayBeUnregistered(group)) ||
      (group !== DEFAULT_GROUP && instance.opened.has(group) && !registry.isTaken(group));
    const unregistered: LogRecord = { group, log: group, use: 'live', incarnation: null, clusterId: null };
    const live = registry.find(group) ?? (hasUnregisteredLog ? unregistered : null);
    const undeleted = (): LogRecord[] => [...instance.undeleted.keys()].filter((one) => one.group === group);
    const retried = undeleted();
    const quarantined = registry
      .quarantinedOf(group)
      .filter(({ clusterId }) => movedCluster === undefined || clusterId === movedCluster);
    await this.#retire(instance, [...(live === null ? [] : [live]), ...quarantined]);
    if (quarantined.length > 0) await localFilesOf(storage)?.holdSpareSpace(registry.hasQuarantined);
    if (retried.length > 0) await this.clear(instance, retried);
    const [left] = undeleted();
    if (left === undefined) return;
    const cause = instance.undeleted.get(left);
    throw new StorageFailed(
      `group ${group} is removed, but some of its data is left: ${messageOf(cause)}. To delete it, remove the group again.`,
      { cause },
    );
  }

  /** @throws the disk's error if some of the logs' data is left. */
  async removeQuarantined(logs: readonly GroupId[]): Promise<void> {
    const instance = await this.open();
    const { registry, storage } = instance;
    const records = logs.flatMap((log) => registry.recordOf(log) ?? []).filter(({ use }) => use === 'aside');
    await this.#retire(instance, records);
    for (const [left, error] of instance.undeleted) if (logs.includes(left.log)) throw error;
    const files = localFilesOf(storage);
    for (const { log } of records) await files?.reclaim(log);
    await files?.holdSpareSpace(registry.hasQuarantined);
  }

  /**
   * Makes `registry.wasRemoved(group)` true before the group is removed. That is needed only if its log has a
   * generated name, because the record of such a log is dropped.
   */
  async rememberRemoval(group: GroupId): Promise<void> {
    const instance = await this.open();
    const { registry } = instance;
    if (registry.find(group) === null || registry.isTaken(group)) return;
    await instance.retire([{ group, log: group, use: 'cleared', incarnation: null, clusterId: null }]);
  }

  /** Records, before a group is removed, whether it continues on other hosts. See `SharedInstance.hasMovedAway`. */
  async rememberMove(group: GroupId, wasMoved: boolean): Promise<void> {
    const instance = await this.open();
    const { registry } = instance;
    if (wasMoved && registry.find(group) !== null) await this.rememberRemoval(group);
    const record = registry.recordOf(group);
    if (record !== null && (record.wasMoved ?? false) !== wasMoved)
      await registry.append([{ ...record, wasMoved }]);
  }

  /** Deletes the log that was created for a group whose node then failed to open, unless it is in use. */
  async discard(group: GroupId): Promise<void> {
    const instance = await this.open();
    const { registry, storage, opened } = instance;
    const record = registry.find(group);
    if (record?.clusterId === null) await this.#retire(instance, [record]);
    // A log without a record has never been written, so it is erased at once and its name can be used again.
    else if (!registry.isTaken(group)) await storage.deleteLog?.(group, () => opened.delete(group));
  }

  /**
   * Deletes logs whose records durably say that they are no longer needed. A log that cannot be deleted now is
   * tried again by `remove`, or when the storage is reopened. Never rejects, and callers need not await the result.
   */
  clear(instance: SharedInstance, records: readonly LogRecord[]): Promise<void> {
    this.#clearing = this.#clearing.then(async () => {
      for (const record of records) {
        if (this.#isClosed || instance.failure !== null) return;
        instance.undeleted.delete(record);
        await clearLog(instance, record).catch((error: unknown) => {
          // A storage without `deleteLog` may be unable to empty a log at all, for example a damaged one.
          if (instance.storage.deleteLog !== undefined) instance.undeleted.set(record, error);
        });
      }
    });
    return this.#clearing;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#instance?.registry.stop();
    await this.#opening?.catch(() => {});
    await this.#clearing;
    await this.#instance?.registry.close();
    await this.#instance?.storage.close();
  }

  async #retire(instance: SharedInstance, records: readonly LogRecord[]): Promise<void> {
    if (records.length === 0) return;
    // A log that the storage can delete becomes `cleared` at once, which saves `clearLog` a write.
    const use = instance.storage.deleteLog === undefined ? 'gone' : 'cleared';
    const retired = records.map((record): LogRecord => ({ ...record, use }));
    await instance.retire(retired);
    this.identityChanged(instance);
    await this.clear(instance, retired);
  }

  /**
   * A storage without its identity, its votes or its registry is quarantined as a whole if the other members can restore
   * every group. That is safe on all of them at once (docs/internals/decisions/0012, and `pendingQuarantine`).
   */
  async #openNext(fresh?: Pick<StorageOpenRequest, 'forget' | 'quarantineReason'>): Promise<SharedInstance> {
    await this.#instance?.storage.close().catch(() => {});
    this.#instance = null;
    if (this.#isClosed) throw new StorageFailed('the host is closed');
    const request: StorageOpenRequest = {
      ...fresh,
      id: this.#id,
      isShared: true,
      onSpace: (space) => {
        this.#space = space;
        for (const listener of this.#listeners) listener(space);
      },
    };
    const rejoin = { id: this.#id, bootstrap: this.#members, join: null };
    const hasPeers = namesOthers(rejoin);
    const storage = await (hasPeers
      ? openStorage(this.#storage, request, rejoin)
      : this.#storage.open(request));
    try {
      const instance = new SharedInstance(storage, await GroupRegistry.open(storage, this.#clock));
      await instance.followDefaultGroup();
      this.#instance = instance;
      this.identityChanged(instance);
      // The record of a log that is named after its group outlives the log, and needs no further work.
      const stored = new Set(storage.groups);
      const isDone = ({ use, log, group }: LogRecord): boolean =>
        use === 'cleared' && log === group && !stored.has(log);
      this.clear(
        instance,
        instance.registry.unusedLogs().filter((record) => !isDone(record)),
      );
      return instance;
    } catch (error) {
      await storage.close().catch(() => {});
      const lost = error instanceof StorageRefused ? error.lostPromises : null;
      if (lost === null || !hasPeers || fresh !== undefined) throw error;
      return this.#openNext({ forget: storage.identity.incarnation, quarantineReason: lost.what });
    }
  }
}

/** Frees the space of a log that is no longer needed. If it is interrupted, it starts over at the next open. */
async function clearLog(instance: SharedInstance, record: LogRecord): Promise<void> {
  const { storage, registry, opened } = instance;
  const cleared: LogRecord = { ...record, use: 'cleared' };
  if (storage.deleteLog === undefined) {
    if (record.use === 'gone') await emptyLog(instance, record);
    return;
  }
  // The record is marked first, so that a partly deleted log is never opened.
  if (record.use === 'gone') await registry.append([cleared]);
  await storage.deleteLog(record.log, () => {
    opened.delete(record.log);
    registry.forget(cleared);
  });
}

/** Replaces all contents of a log with an empty snapshot, using only operations that every storage has. */
async function emptyLog({ storage, registry, opened }: SharedInstance, record: LogRecord): Promise<void> {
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
