import type { CopyStatus } from '../common/placement.ts';
import type { GroupId } from '../raft/identity.ts';
import type { Quarantine, StorageIdentity, StorageInstance } from '../storage/contract.ts';
import type { StorageFailed } from '../storage/errors.ts';
import { localFilesOf } from '../storage/local-files.ts';
import { DEFAULT_GROUP, type LogRecord } from '../storage/log-records.ts';
import type { GroupRegistry } from './group-registry.ts';
import { SharedFiles } from './shared-files.ts';

/**
 * A storage that several groups share, from the time it is opened until it is closed or fails. Reopening it
 * creates a new instance.
 */
export class SharedInstance {
  readonly storage: StorageInstance;
  readonly registry: GroupRegistry;
  readonly files: SharedFiles | undefined;
  /** The names of the logs that have been opened, and not deleted, since the storage was last opened. */
  readonly opened = new Set<GroupId>();
  /** The logs that could not be deleted, each with the error. */
  readonly undeleted = new Map<LogRecord, unknown>();
  /** The failure that requires every group to reopen the storage, or null if there has been none. */
  failure: StorageFailed | null = null;
  /** The open groups' callbacks for that failure. A promise would keep those of closed groups too. */
  readonly failureListeners = new Set<(failure: StorageFailed) => void>();

  constructor(storage: StorageInstance, registry: GroupRegistry) {
    this.storage = storage;
    this.registry = registry;
    const files = localFilesOf(storage);
    this.files = files && new SharedFiles(files, registry);
    for (const { failed } of [storage, registry]) failed.then((failure) => this.fail(failure));
  }

  /**
   * The identity that the host presents to peers and clients, which refuse a host with a different cluster
   * id.
   *
   * The host presents the storage's cluster id, which comes from the first group named `default` and never
   * changes. If `default` has since been removed or moved to another cluster, that id is outdated, and a peer
   * with a new disk would have the current one. The host then presents no cluster id, which every peer
   * accepts. Presenting the new id would not work either: while a restored `default` is adopted on one host
   * after another, the hosts would refuse each other in all groups.
   */
  get identity(): StorageIdentity {
    const { identity } = this.storage;
    const defaultGroupChanged =
      this.registry.isTaken(DEFAULT_GROUP) &&
      this.registry.find(DEFAULT_GROUP)?.clusterId !== identity.clusterId;
    return defaultGroupChanged ? { ...identity, clusterId: null } : identity;
  }

  /**
   * The quarantine of the whole storage, until one of its groups has been readmitted. It is unknown which groups the storage
   * held, so none may take part in a bootstrap meanwhile. Otherwise hosts that all lose their storages would come back empty.
   */
  get pendingQuarantine(): Quarantine | undefined {
    const { putAside } = this.storage.identity;
    if (putAside === undefined) return undefined;
    const { registry } = this;
    const records = [
      ...registry.groups.flatMap((group) => registry.find(group) ?? []),
      ...registry.unusedLogs(),
    ];
    return records.some(({ clusterId }) => clusterId !== null) ? undefined : putAside;
  }

  /**
   * Gives the storage the cluster id that the registry records for the original group named `default`, if the
   * storage has none yet. A process can crash after writing the registry and before updating the storage, so
   * this also runs on every open.
   */
  async followDefaultGroup(): Promise<void> {
    const record = this.registry.find(DEFAULT_GROUP);
    if (record === null || record.clusterId === null || record.incarnation !== null) return;
    if (this.storage.identity.clusterId === null) await this.storage.adoptCluster(record.clusterId);
  }

  /** Returns the identity of every group's stored replica. */
  copies(): Omit<CopyStatus, 'replica'>[] {
    return this.registry.groups.flatMap((group) => this.copyOf(group) ?? []);
  }

  copyOf(group: GroupId): Omit<CopyStatus, 'replica'> | null {
    const { incarnation, clusterId } = this.storage.identity;
    const record = this.registry.find(group);
    if (record !== null)
      return { group, incarnation: record.incarnation ?? incarnation, clusterId: record.clusterId };
    const isStandaloneLog = clusterId !== null && this.registry.mayBeUnregistered(group);
    return isStandaloneLog ? { group, incarnation, clusterId } : null;
  }

  /** Whether an operator has moved the group to other hosts, and this host has not joined it again. */
  hasMovedAway(group: GroupId): boolean {
    return (
      this.registry.recordOf(group)?.wasMoved === true && (this.copyOf(group)?.clusterId ?? null) === null
    );
  }

  fail(failure: StorageFailed): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.registry.stop();
    for (const listener of this.failureListeners) listener(failure);
  }

  /**
   * Appends records that take a log out of use.
   *
   * After the first such record, a group without a record gets a new incarnation when it is opened (see
   * `GroupStorage`). A replica that has not joined a cluster yet has no record, but a bootstrap may already list
   * it with the storage's incarnation. Its record is therefore written now, so that it keeps that identity.
   */
  retire(records: readonly LogRecord[]): Promise<void> {
    const { registry, storage } = this;
    const isFirst = !registry.hasRetired && storage.deleteLog !== undefined;
    const unrecorded = (isFirst ? [...this.opened] : [])
      .filter((log) => log !== DEFAULT_GROUP && !registry.isTaken(log) && !registry.mayBeUnregistered(log))
      .filter((log) => !records.some((record) => record.log === log))
      .map((log): LogRecord => ({ group: log, log, use: 'live', incarnation: null, clusterId: null }));
    return registry.append([...unrecorded, ...records]);
  }
}
