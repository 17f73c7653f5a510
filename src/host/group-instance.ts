import { histogramDelta } from '../metrics/histogram.ts';
import type { ClusterId } from '../raft/identity.ts';
import type {
  LogStorage,
  Quarantine,
  SnapshotStorage,
  StorageIdentity,
  StorageInstance,
  StorageStats,
} from '../storage/contract.ts';
import { StorageFailed } from '../storage/errors.ts';
import type { LocalFiles } from '../storage/local-files.ts';
import { DEFAULT_GROUP, type LogRecord } from '../storage/log-records.ts';
import { placeOfLog } from './shared-files.ts';
import type { SharedInstance } from './shared-instance.ts';

export interface GroupInstanceActions {
  /**
   * Called when the group named `default` has adopted a cluster id, which can change the identity that the
   * host presents to its peers.
   */
  identityChanged(): void;
  closed(): void;
}

/** One group's view of an open shared storage. */
export class GroupInstance implements StorageInstance {
  readonly #failing = Promise.withResolvers<StorageFailed>();
  readonly failed = this.#failing.promise;
  readonly localFiles: LocalFiles | undefined;
  readonly #shared: SharedInstance;
  readonly #quarantine: Quarantine | undefined;
  readonly #log: LogStorage;
  readonly #actions: GroupInstanceActions;
  #record: LogRecord;
  /**
   * The shared storage's boot number (a counter that grows with each opening) at the time when this group
   * opened its log. The group keeps its own copy, because the storage's number may grow later on behalf of
   * other groups.
   */
  readonly #boot: number;
  readonly #statsBefore: StorageStats;
  readonly #stopWatchingLog: () => void;
  #closing: Promise<void> | null = null;

  constructor(shared: SharedInstance, record: LogRecord, log: LogStorage, actions: GroupInstanceActions) {
    const { group, putAside } = record;
    this.localFiles = shared.files?.viewOf(group);
    this.#quarantine =
      putAside === undefined
        ? shared.pendingQuarantine
        : { directory: placeOfLog(putAside.log), why: putAside.why };
    this.#shared = shared;
    this.#record = record;
    this.#log = log;
    this.#actions = actions;
    this.#boot = shared.storage.identity.boot;
    this.#statsBefore = shared.storage.stats();
    this.#stopWatchingLog = watchFailure(log, this.#failing.resolve);
    if (shared.failure === null) shared.failureListeners.add(this.#failing.resolve);
    else this.#failing.resolve(shared.failure);
  }

  get identity(): StorageIdentity {
    const { id, incarnation: storageIncarnation } = this.#shared.storage.identity;
    const { incarnation, clusterId } = this.#record;
    const identity = { id, incarnation: incarnation ?? storageIncarnation, boot: this.#boot, clusterId };
    return this.#quarantine === undefined ? identity : { ...identity, putAside: this.#quarantine };
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    const { group, clusterId: known } = this.#record;
    if (known === clusterId) return;
    // The group may have been removed since, and the record would bring it back.
    if (this.#closing !== null) throw new StorageFailed(`the log of group ${group} is closed`);
    if (known !== null) throw new Error(`group ${group} belongs to cluster ${known}, not to ${clusterId}`);
    const record = { ...this.#record, clusterId };
    await this.#shared.registry.append([record]);
    this.#record = record;
    if (group !== DEFAULT_GROUP) return;
    await this.#shared.followDefaultGroup();
    this.#actions.identityChanged();
  }

  async openLog(): Promise<LogStorage> {
    return this.#log;
  }

  snapshots(): SnapshotStorage {
    return this.#shared.storage.snapshots(this.#record.log);
  }

  /**
   * Returns the I/O statistics of the shared storage, including other groups' writes, counted since this
   * group opened its log.
   */
  stats(): StorageStats {
    const now = this.#shared.storage.stats();
    const before = this.#statsBefore;
    return {
      writes: now.writes - before.writes,
      blocks: now.blocks - before.blocks,
      syncs: now.syncs - before.syncs,
      bytesWritten: now.bytesWritten - before.bytesWritten,
      rawBytes: now.rawBytes - before.rawBytes,
      pendingWrites: now.pendingWrites,
      syncLatency: histogramDelta(now.syncLatency, before.syncLatency),
    };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#actions.closed();
    if (this.localFiles !== undefined) this.#shared.files?.release(this.localFiles);
    this.#stopWatchingLog();
    this.#shared.failureListeners.delete(this.#failing.resolve);
    if (this.#shared.failure === null) await this.#shared.storage.closeLog?.(this.#record.log);
  }
}

/**
 * Calls `listener` if the log fails, until the returned function is called. A storage may keep a closed log,
 * whose promise must then no longer refer to the node and its state machine.
 */
function watchFailure(log: LogStorage, listener: ((failure: StorageFailed) => void) | null): () => void {
  log.failed?.then((failure) => listener?.(failure));
  return () => {
    listener = null;
  };
}
