import type { Random } from '../platform/random.ts';
import { type GroupId, incarnationIn } from '../raft/identity.ts';
import { emptyConfiguration, members } from '../raft/membership/configuration.ts';
import type { BootstrapMember } from '../raft/message.ts';
import type { LogStorage, Storage, StorageInstance, StorageOpenRequest } from '../storage/contract.ts';
import { QUARANTINES_ADVICE, QUARANTINES_MAX, StorageFailed, StorageRefused } from '../storage/errors.ts';
import { localFilesOf } from '../storage/local-files.ts';
import { DEFAULT_GROUP, type LogRecord, newLogName } from '../storage/log-records.ts';
import { GroupInstance } from './group-instance.ts';
import type { SharedInstance } from './shared-instance.ts';
import type { SharedStorage } from './shared-storage.ts';

/**
 * The fields of the registry record that is written when a replica starts over with a new identity
 * (incarnation) and a new log. `before` is the record of its previous log, updated to show that it is no
 * longer in use.
 */
interface NewIncarnation extends Pick<LogRecord, 'clusterId' | 'putAside' | 'seeds'> {
  readonly before?: LogRecord;
}

/**
 * Presents a shared storage to one group's replica as if it were that replica's own.
 *
 * The replica's identity comes from the shared storage, except for the parts that can differ between groups.
 * Each group has its own cluster id. A replica that is wiped, has lost its durable state, or was removed and
 * returns becomes a new server with a new incarnation and a new log. The process keeps its identity in all
 * other groups.
 */
export class GroupStorage implements Storage {
  readonly #shared: SharedStorage;
  readonly #group: GroupId;
  readonly #random: Random;
  /** Whether `open` found that the storage did not know the group. */
  #isNew = false;
  /** The members that the log listed when it was last opened. */
  #members: readonly BootstrapMember[] = [];

  constructor(shared: SharedStorage, group: GroupId, random: Random) {
    this.#shared = shared;
    this.#group = group;
    this.#random = random;
  }

  async open(request: StorageOpenRequest): Promise<StorageInstance> {
    const instance = await this.#shared.open();
    const { storage } = instance;
    try {
      const known = await this.#recordIn(instance);
      if (storage.closeLog === undefined && instance.opened.has(known.log)) {
        // This group's log was opened before, and a storage without `closeLog` cannot reopen a single log.
        // Mark the whole storage as failed instead, so that it is reopened for all groups.
        instance.fail(new StorageFailed(`the log of group ${this.#group} must be reopened`));
        return await this.open(request);
      }
      if (request.forget === (known.incarnation ?? storage.identity.incarnation))
        return await this.#startAfresh(instance, known, request, request.quarantineReason);
      return await this.#openLog(instance, known, request).catch((error: unknown) => {
        const lost = request.putAside === true && error instanceof StorageRefused ? error.lostPromises : null;
        if (lost === null) throw error;
        return this.#startAfresh(instance, known, request, lost.what);
      });
    } catch (error) {
      // The error may concern only this group, as an unreadable snapshot does. The other groups must then not
      // be made to reopen the storage, least of all at each of this group's retries.
      if (error instanceof StorageFailed) await instance.registry.probe();
      throw error;
    }
  }

  /**
   * Deletes what `open` created, after the node has failed to open. A group that the storage knew before keeps
   * its data. Never rejects.
   */
  async discard(): Promise<void> {
    if (this.#isNew) await this.#shared.discard(this.#group).catch(() => {});
  }

  /**
   * Returns the registry record of the group's log.
   *
   * A new group's log is named after the group and has the storage's incarnation, as a standalone node's does,
   * and its record exists only in memory until the group has a cluster id. Such a record can never be dropped
   * (see `GroupRegistry.forget`). So once a log has been retired on this storage, which shows that groups come
   * and go, new groups get a log name and an incarnation of their own. Without `deleteLog` no record can be
   * dropped, so such a storage gains nothing from that.
   */
  async #recordIn(instance: SharedInstance): Promise<LogRecord> {
    const { registry, opened, storage } = instance;
    const group = this.#group;
    const known = registry.find(group);
    if (known !== null) return known;
    const plain: LogRecord = { group, log: group, use: 'live', incarnation: null, clusterId: null };
    const isFree = !registry.isTaken(group);
    if (registry.mayBeUnregistered(group) || (isFree && opened.has(group))) return plain;
    const needsOwnName = registry.hasRetired && storage.deleteLog !== undefined && group !== DEFAULT_GROUP;
    this.#isNew = true;
    const isPlain = isFree && !needsOwnName && registry.claimName(group);
    return isPlain ? plain : this.#newIncarnation(instance, { clusterId: null });
  }

  /**
   * Starts the replica over as a new server. With a reason, its log is quarantined, and it keeps its cluster id, because
   * it may rejoin only the cluster that it belonged to. Without one, the log is deleted.
   */
  async #startAfresh(
    instance: SharedInstance,
    known: LogRecord,
    request: StorageOpenRequest,
    why: string | undefined,
  ): Promise<StorageInstance> {
    const { log, clusterId } = known;
    if (why !== undefined) {
      refuseTooManyQuarantines(this.#group, instance, why);
      await localFilesOf(instance.storage)?.setApart(log);
    }
    const before: LogRecord = { ...known, use: why === undefined ? 'gone' : 'aside' };
    const created = await this.#newIncarnation(instance, {
      before,
      ...(why === undefined ? { clusterId: null } : { clusterId, putAside: { log, why } }),
      ...(this.#members.length > 0 && { seeds: this.#members }),
    });
    if (why === undefined) this.#shared.clear(instance, [before]);
    return this.#openLog(instance, created, { ...request, isNew: true });
  }

  async #newIncarnation(instance: SharedInstance, { before, ...fields }: NewIncarnation): Promise<LogRecord> {
    const group = this.#group;
    const incarnation = incarnationIn(
      instance.storage.identity.incarnation,
      Buffer.from(this.#random.bytes(8)).toString('hex'),
    );
    const log = newLogName(group, this.#random);
    const wasNeverRemoved = before !== undefined && !instance.registry.wasRemoved(group);
    const record: LogRecord = {
      group,
      log,
      use: 'live',
      incarnation,
      ...fields,
      ...(wasNeverRemoved && { wasNeverRemoved }),
    };
    await (before === undefined ? instance.registry.append([record]) : instance.retire([before, record]));
    return record;
  }

  async #openLog(
    instance: SharedInstance,
    record: LogRecord,
    { onSpace = () => {}, coveredIndex, isNew }: StorageOpenRequest & { readonly isNew?: true },
  ): Promise<StorageInstance> {
    const { storage } = instance;
    const covered = coveredIndex && { coveredIndex: await coveredIndex(record.clusterId) };
    const snapshot = await storage.snapshots(record.log).latest(covered);
    // A replica without a cluster id has never voted, so its log can be opened as new. The storage's cluster
    // id is checked too, because a log left by a standalone node has no registry record but belongs to that
    // cluster.
    const mayBeStandalone = record.incarnation === null && storage.identity.clusterId !== null;
    const hasNoCluster = record.clusterId === null && !mayBeStandalone;
    instance.opened.add(record.log);
    const log = await storage.openLog(record.log, { snapshot, isNew: isNew ?? hasNoCluster });
    this.#members = membersIn(log);
    const isStandaloneLog = record.clusterId === null && !(isEmpty(log) && snapshot === null);
    const clusterId = isStandaloneLog ? storage.identity.clusterId : record.clusterId;
    this.#shared.addSpaceListener(onSpace);
    return new GroupInstance(instance, { ...record, clusterId }, log, {
      identityChanged: () => this.#shared.identityChanged(instance),
      closed: () => this.#shared.removeSpaceListener(onSpace),
    });
  }
}

function refuseTooManyQuarantines(group: GroupId, { registry }: SharedInstance, why: string): void {
  const { length } = registry.quarantinedOf(group);
  if (length < QUARANTINES_MAX) return;
  throw new StorageRefused(
    'damaged',
    `the log of group ${group} must be quarantined (${why}). The storage already keeps ${length} quarantined logs of that ` +
      `group, so this one was left unchanged. Check the disk. ${QUARANTINES_ADVICE}`,
  );
}

function membersIn({ recovered: { configurations, floor } }: LogStorage): BootstrapMember[] {
  const latest = configurations.at(-1)?.configuration ?? floor.configuration ?? emptyConfiguration;
  return members(latest).map(({ id, address }) => ({ id, address }));
}

function isEmpty({ recovered: { lastIndex, floor, hardState, damage } }: LogStorage): boolean {
  return lastIndex === 0 && floor.index === 0 && hardState.term === 0 && damage === null;
}
