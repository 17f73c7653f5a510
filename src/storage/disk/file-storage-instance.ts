import { Histogram } from '../../metrics/histogram.ts';
import type { Clock } from '../../platform/clock.ts';
import { isDamagedDatabase, mayBeFailedSync } from '../../platform/database.ts';
import type { DirectoryLock } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { HardState } from '../../raft/effect.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type {
  LogStorage,
  OpenLogOptions,
  SnapshotStorage,
  StorageIdentity,
  StorageInstance,
  StorageSpace,
  StorageStats,
} from '../contract.ts';
import { StorageFailed } from '../errors.ts';
import type { LocalFiles } from '../local-files.ts';
import { REGISTRY } from '../log-records.ts';
import { refuseBadName } from '../names.ts';
import type { Backend } from './backends/backend.ts';
import { DirectoryWatch } from './directory-watch.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import type { GroupLog } from './log/group-log.ts';
import { shortenLongLogs } from './log/long-logs.ts';
import { Scrub } from './log/scrub.ts';
import type { Commit, ShardHost } from './log/shard-host.ts';
import { MetadataEraser } from './log-deletion.ts';
import { LogFileNames } from './log-file-names.ts';
import { type FloorRecord, writeFloor } from './metadata/floor-file.ts';
import { HardStateFiles } from './metadata/hard-state-file.ts';
import { type IdentityRecord, seedOf, writeIdentity } from './metadata/identity-file.ts';
import { WatermarkFile } from './metadata/watermark-file.ts';
import { removeSnapshotFolder, removeUnfinishedSnapshots } from './own-files.ts';
import { bytesIn, isQuarantineName, quarantinedFolders, STORAGE_QUARANTINE } from './quarantined-folders.ts';
import { FoundLogs } from './recovery/found-logs.ts';
import { isBlank } from './recovery/group-records.ts';
import { reopenGroupLog } from './recovery/open-log.ts';
import { type OpenedShard, openShard, shardName, shardNumberOf } from './recovery/open-shard.ts';
import { refuseTooManyQuarantines } from './recovery/quarantine.ts';
import { isDiskFull } from './refusals.ts';
import { SnapshotFiles } from './snapshots/snapshot-files.ts';
import { SpaceWatch } from './space-watch.ts';
import { keepSpareSpace, releaseSpareSpace } from './spare-space.ts';

/**
 * An open file storage: the metadata files of its directory, its shards (independent sets of log files), and
 * the group logs stored in them.
 */
export class FileStorageInstance implements StorageInstance, ShardHost {
  readonly #settings: FileStorageSettings;
  readonly #lock: DirectoryLock;
  readonly seed: number;
  #identity: IdentityRecord;
  #hardStates: HardStateFiles | null = null;
  #marks: WatermarkFile | null = null;
  #open: OpenFiles | null = null;
  #space: SpaceWatch | null = null;
  #watch: DirectoryWatch | null = null;
  #mayHaveQuarantines = false;
  #spareSpaceChanges: Promise<unknown> = Promise.resolve();
  readonly #shards: OpenedShard[] = [];
  /** The logs that are open, being opened or being deleted. */
  readonly #opened = new Set<GroupId>();
  readonly #logs = new Map<GroupId, GroupLog>();
  /** Logs that were opened and then closed again by this instance, each with the boot number at the time. */
  readonly #closedLogs = new Map<GroupId, ClosedLog>();
  #identityWriting: Promise<void> | null = null;
  readonly #scrub: Scrub;
  readonly #snapshots = new Map<GroupId, SnapshotFiles>();
  /** The removals of snapshot folders that are in progress. */
  readonly #removals = new Set<Promise<void>>();
  #failure: StorageFailed | null = null;
  readonly #failing = Promise.withResolvers<StorageFailed>();
  readonly failed = this.#failing.promise;
  #closing: Promise<void> | null = null;
  readonly #counts = { writes: 0, blocks: 0, syncs: 0, bytesWritten: 0, rawBytes: 0 };
  readonly #syncLatency = new Histogram();

  private constructor(settings: FileStorageSettings, identity: IdentityRecord, lock: DirectoryLock) {
    this.#settings = settings;
    this.#identity = identity;
    this.seed = seedOf(identity.incarnation);
    this.#lock = lock;
    this.#scrub = new Scrub(settings.platform.clock, settings.scrub, () => [...this.#logs.values()]);
  }

  /**
   * Opens the storage in a directory that the caller has locked.
   *
   * @throws StorageRefused if the stored data is damaged. In that case nothing is changed and all files are
   *   closed.
   */
  static async open(
    settings: FileStorageSettings,
    found: IdentityRecord,
    { isNew, lock }: { readonly isNew: boolean; readonly lock: DirectoryLock },
  ): Promise<FileStorageInstance> {
    const instance = new FileStorageInstance(settings, found, lock);
    try {
      const names = await settings.platform.disk.list(settings.directory);
      await instance.#openFiles({ isNew, names });
      const { logs, hardStates, marks } = instance.#files();
      if (isNew) await logs.refuseUnlessEmpty(names);
      else await logs.refuseDamage();
      // Unreadable blocks are quarantined at the first write, when it would be too late to refuse the storage.
      const [unreadable] = instance.#shards.flatMap(({ found }) => found.unreadable ?? []);
      if (unreadable !== undefined) refuseTooManyQuarantines(settings.directory, names, unreadable);
      instance.#mayHaveQuarantines =
        unreadable !== undefined || names.some((name) => isQuarantineName(name, STORAGE_QUARANTINE));
      await hardStates.settle();
      await marks.freeUnusedSlots();
      for (const { shard } of instance.#shards) await shard.backend.settle();
      const identity = { ...found, boot: found.boot + 1 };
      await writeIdentity(settings.platform.disk, settings.directory, identity);
      instance.#identity = identity;
      instance.#scrub.start();
      return instance;
    } catch (error) {
      await instance.#closeFiles();
      // A snapshot that has filled the disk is otherwise deleted only after an opening, which it would prevent for good.
      if (isDiskFull(error))
        await removeUnfinishedSnapshots(settings.platform.disk, settings.directory).catch(() => {});
      throw error;
    }
  }

  get identity(): StorageIdentity {
    const { id, incarnation, boot, clusterId, putAside: quarantine } = this.#identity;
    if (quarantine === undefined) return { id, incarnation, boot, clusterId };
    const putAside = { directory: `${this.#settings.directory}/${quarantine.folder}`, why: quarantine.why };
    return { id, incarnation, boot, clusterId, putAside };
  }

  /**
   * The Raft groups that have any data on disk, sorted. A group that had only log blocks, and no hard state
   * or other metadata, may be omitted once its log is open, because the list of its blocks found at startup
   * is then discarded.
   */
  get groups(): GroupId[] {
    return this.#files().logs.groups;
  }

  /**
   * Describes how a group's term and vote were lost, if its log was opened without them. Otherwise returns
   * null.
   */
  lostHardStateOf(group: GroupId): string | null {
    return this.#files().logs.lostHardStates.get(group) ?? null;
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const known = this.#identity.clusterId;
    if (known === clusterId) return;
    if (known !== null)
      throw this.fail(`the storage belongs to cluster ${known}, not to ${clusterId}`, undefined);
    await this.#changeIdentity('the cluster id', (identity) => ({ ...identity, clusterId }));
  }

  async openLog(group: GroupId, options: OpenLogOptions = {}): Promise<LogStorage> {
    if (this.#failure !== null) throw this.#failure;
    refuseBadName('group', group);
    if (this.#opened.has(group)) throw new Error(`the log of group ${group} is already open`);
    this.#opened.add(group);
    const { logs } = this.#files();
    try {
      const used = this.#closedLogs.get(group);
      const log = await (used === undefined ? logs.open(group, options) : this.#reopenLog(used, options));
      this.#closedLogs.delete(group);
      this.#logs.set(group, log);
      if (this.isShared) logs.shardOf(group).shard.compactor.logOpened();
      return log;
    } catch (error) {
      this.#opened.delete(group);
      throw error;
    }
  }

  async closeLog(group: GroupId): Promise<void> {
    const log = this.#logs.get(group);
    if (log === undefined) return;
    log.tooLong = null;
    await log.idle();
    if (this.#logs.get(group) !== log) return;
    this.#logs.delete(group);
    this.#closedLogs.set(group, { log, boot: this.#identity.boot });
    this.#opened.delete(group);
  }

  async deleteLog(group: GroupId, onErased: () => void): Promise<void> {
    refuseBadName('group', group);
    const { logs, hardStates, marks, eraser, fileNames } = this.#files();
    const { shard, found, lostNumbers } = logs.shardOf(group);
    const log = this.logOf(group);
    log?.failWith(deleted(group));
    this.#opened.add(group);
    for (const map of [this.#logs, this.#closedLogs, lostNumbers]) map.delete(group);
    await log?.idle();
    const mayHaveBlocks =
      hardStates.find(group).kind === 'found' ||
      marks.find(group).durableNumber > 0 ||
      found.of(group).length > 0;
    found.release(group);
    const erase = (): Promise<void> =>
      eraser.erase(group, () => {
        this.#opened.delete(group);
        if (!this.#snapshots.has(group)) fileNames.release(group);
        onErased();
      });
    if (!mayHaveBlocks) {
      // A log that was never written cannot be left half deleted, so a failure must not block its name.
      return this.#removeSnapshots(group)
        .then(erase)
        .finally(() => this.#opened.delete(group));
    }
    const { promise: blocksGone, resolve: onGone } = Promise.withResolvers<void>();
    await shard.dropLog(group, onGone);
    await this.#removeSnapshots(group);
    blocksGone.then(erase);
  }

  /** Starts reporting free disk space to the callback, and checking that the files exist. Call it at most once. */
  watchDisk(onSpace: (space: StorageSpace) => void): void {
    const settings = this.#settings;
    const { checkIntervalMs } = settings.platform.disk;
    const groups = (): SnapshotFiles[] => [...this.#snapshots.values()];
    const onMeasured = (space: StorageSpace): void => {
      for (const snapshots of groups()) void snapshots.dropSpares();
      onSpace(space);
    };
    const keptFreeBytes = (): number => groups().reduce((sum, group) => sum + group.keptFreeBytes, 0);
    if (settings.reserveBytes !== 0) this.#space = new SpaceWatch(settings, onMeasured, keptFreeBytes);
    if (checkIntervalMs === undefined) return;
    const storage = {
      identity: () => this.#identity,
      backends: this.#shards.map(({ shard }) => shard.backend),
      onLost: (what: string) => this.fail(what, undefined),
    };
    this.#watch = new DirectoryWatch(settings, storage, checkIntervalMs);
  }

  readonly localFiles: LocalFiles = {
    findLoss: async () => this.#watch?.findLoss() ?? null,
    measureSpace: async () => {
      await this.#space?.measure();
    },
    quarantined: async () => {
      const { platform, directory } = this.#settings;
      return this.#mayHaveQuarantines ? quarantinedFolders(platform.disk, directory, STORAGE_QUARANTINE) : [];
    },
    bytesOfLog: async (log) => {
      let bytes = await bytesIn(this.#settings.platform.disk, this.#snapshotFolder(log));
      for (const { header } of this.#files().logs.shardOf(log).found.intactOf(log))
        bytes += header.bodyLength;
      for (const { block } of this.logOf(log)?.blocks.held() ?? []) bytes += block.header.bodyLength;
      return bytes;
    },
    setApart: async (log) => {
      await this.#files().logs.shardOf(log).shard.compactor.setApart(log);
      await this.localFiles.holdSpareSpace(true);
    },
    reclaim: async (log) => {
      await this.#files().logs.shardOf(log).shard.compactor.reclaimNow(log);
      if (this.#failure !== null) throw this.#failure;
    },
    holdSpareSpace: async (isNeeded) => {
      if (this.#failure !== null) return;
      const { platform, directory } = this.#settings;
      const change = (): Promise<unknown> =>
        isNeeded ? keepSpareSpace(this.#settings) : releaseSpareSpace(platform.disk, directory);
      // A replica must be able to rejoin without the spare space.
      this.#spareSpaceChanges = this.#spareSpaceChanges.then(change).catch(() => {});
      await this.#spareSpaceChanges;
    },
  };

  snapshots(group: GroupId): SnapshotStorage {
    refuseBadName('group', group);
    return this.#snapshotsOf(group);
  }

  stats(): StorageStats {
    const pendingWrites = this.#shards.reduce((sum, { shard }) => sum + shard.pending, 0);
    return { ...this.#counts, pendingWrites, syncLatency: this.#syncLatency.value() };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  // ---- ShardHost implementation

  get clock(): Clock {
    return this.#settings.platform.clock;
  }

  get work() {
    return this.#settings.platform.work;
  }

  get codec() {
    return this.#settings.codec;
  }

  get failure(): StorageFailed | null {
    return this.#failure;
  }

  get isShared(): boolean {
    return this.#settings.isShared === true;
  }

  get committedPositions(): WatermarkFile {
    return this.#files().marks;
  }

  /**
   * A damaged database fails the whole storage. It can refuse every read, also of a block that a repair has just written,
   * and only an opening of the storage checks its files and replaces it.
   */
  failLog(what: string, cause: unknown, backend: Backend): StorageFailed {
    if (!isDamagedDatabase(cause))
      return this.isShared ? this.#failureOf(what, cause) : this.fail(what, cause);
    this.#reportDamage(cause, backend);
    return this.fail(what, cause);
  }

  /**
   * If the database with a host's list of its groups is damaged, the next opening gives up the whole storage and ends
   * all replicas, whose memory may hold the last copy. That damage thus counts as a loss of the directory.
   */
  #reportDamage(cause: unknown, backend: Backend | undefined): void {
    const registry = this.#shards[shardNumberOf(REGISTRY, this.#settings.shards)]?.shard.backend;
    if (this.#failure === null && this.isShared && backend === registry)
      this.#watch?.reportLoss(`its database was damaged: ${messageOf(cause)}`);
  }

  #failureOf(what: string, cause: unknown): StorageFailed {
    const why = cause === undefined || cause === null ? '' : `: ${messageOf(cause)}`;
    return new StorageFailed(`${this.#settings.directory}: ${what}${why}`, { cause });
  }

  /**
   * Marks the instance as permanently failed (poisons it): nothing more is written, and all queued writes are
   * rejected. Only the first failure is kept.
   */
  fail(what: string, cause: unknown, backend?: Backend): StorageFailed {
    if (this.#failure === null) {
      if (isDamagedDatabase(cause) && !mayBeFailedSync(cause)) this.#reportDamage(cause, backend);
      this.#failure = this.#failureOf(what, cause);
      for (const { shard } of this.#shards) shard.rejectQueued(this.#failure);
      if (this.#closing === null) this.#failing.resolve(this.#failure);
    }
    return this.#failure;
  }

  async saveHardState(group: GroupId, hardState: HardState): Promise<void> {
    const { hardStates, marks } = this.#files();
    // Without this watermark, a crash before the first block would look like a loss. See `isBlank`.
    if (hardStates.isEmpty) {
      marks.set(group, {});
      await marks.settle();
      if (this.#failure !== null) throw this.#failure;
    }
    await hardStates.write(group, hardState);
  }

  async saveFloor(group: GroupId, floor: FloorRecord): Promise<void> {
    const { directory, platform } = this.#settings;
    await writeFloor(
      platform.disk,
      { directory, name: this.#files().fileNames.floor(group) },
      floor,
      this.seed,
    );
    this.#files().marks.set(group, { lowestNumber: floor.lowestNumber });
  }

  dropSnapshotsBelow(group: GroupId, index: Index): Promise<void> {
    return this.#snapshotsOf(group).dropBelow(index);
  }

  advanceWatermark(group: GroupId, durableNumber: number): void {
    this.#files().marks.set(group, { durableNumber });
  }

  prepareWatermark(group: GroupId, durableNumber: number): void {
    this.#files().marks.prepare(group, durableNumber);
  }

  written(writes: number): void {
    this.#counts.writes += writes;
  }

  synced({ blocks, bytes, rawBytes, tookMs }: Commit): void {
    this.#counts.blocks += blocks;
    this.#counts.bytesWritten += bytes;
    this.#counts.rawBytes += rawBytes;
    this.#counts.syncs += 1;
    this.#syncLatency.observe(tookMs);
    this.#space?.written(bytes);
    // The check visits every log, so it runs only once for many blocks.
    if (this.#counts.blocks % (sizes.indexedBlocksMax / 64) < blocks) shortenLongLogs(this.#logs.values());
  }

  logOf(group: GroupId): GroupLog | null {
    return this.#logs.get(group) ?? this.#closedLogs.get(group)?.log ?? null;
  }

  deadBelow(group: GroupId): number {
    return this.#files().marks.find(group).lowestNumber;
  }

  // ---- opening

  async #reopenLog({ log, boot }: ClosedLog, { snapshot }: OpenLogOptions): Promise<GroupLog> {
    const { group } = log;
    // Before reopening a closed log, wait for its pending work, such as background copying of its entries out
    // of old segment files. Failing the old object keeps more such work from starting.
    log.failWith(new StorageFailed(`the log of group ${group} is closed`));
    await log.idle();
    await this.#raiseBootAbove(boot);
    return reopenGroupLog(this.#files().logs.shardOf(group).shard, log, snapshot);
  }

  /** Resolves once the durable boot number exceeds `boot`. One write serves all logs that were closed before it. */
  async #raiseBootAbove(boot: number): Promise<void> {
    while (this.#identity.boot <= boot) {
      if (this.#failure !== null) throw this.#failure;
      if (this.#identityWriting !== null) await this.#identityWriting.catch(() => {});
      else await this.#changeIdentity('the new boot number', (identity) => ({ ...identity, boot: boot + 1 }));
    }
  }

  /**
   * Updates the identity file durably. Updates run one at a time, and each is applied to the result of the
   * previous one.
   */
  async #changeIdentity(what: string, change: (identity: IdentityRecord) => IdentityRecord): Promise<void> {
    const { platform, directory } = this.#settings;
    while (this.#identityWriting !== null) await this.#identityWriting.catch(() => {});
    const identity = change(this.#identity);
    try {
      this.#identityWriting = writeIdentity(platform.disk, directory, identity);
      await this.#identityWriting;
    } catch (cause) {
      throw this.fail(`${what} could not be made durable`, cause);
    } finally {
      this.#identityWriting = null;
    }
    this.#identity = identity;
  }

  async #openFiles({
    isNew,
    names,
  }: {
    readonly isNew: boolean;
    readonly names: readonly string[];
  }): Promise<void> {
    const settings = this.#settings;
    const { directory, platform, shards } = settings;
    const { disk, clock } = platform;
    // The hard-state files are created before the identity file, so an existing storage without them has lost
    // them. Recreating them empty would wrongly claim that the replica never voted.
    const hasHardState = isNew || (await HardStateFiles.exist(disk, directory));
    this.#hardStates = hasHardState
      ? await HardStateFiles.open(disk, directory, this.seed)
      : HardStateFiles.lost();
    this.#marks = await WatermarkFile.open(disk, `${directory}/mark`, this.seed, {
      clock,
      onFailed: (cause) => this.fail('the durability watermark could not be written', cause),
    });
    for (let number = 0; number < shards; number += 1) {
      const folderExists = isNew || names.includes(shardName(number));
      const shardOptions = { ...settings, seed: this.seed, number, folderExists };
      this.#shards.push(await openShard(shardOptions, this.#marks, this));
    }
    await disk.syncDirectory(directory);
    const fileNames = new LogFileNames(
      names,
      disk.nameFolding && (await disk.nameFolding(directory, 'mark')),
    );
    const files = {
      disk,
      directory,
      seed: this.seed,
      fileNames,
      hardStates: this.#hardStates,
      marks: this.#marks,
      wasBlank: isBlank(this.#marks, this.#shards),
    };
    const logs = new FoundLogs(settings, { files, shards: this.#shards, hasHardState }, (group) =>
      this.#snapshotsOf(group),
    );
    this.#open = { ...files, logs, eraser: new MetadataEraser(files, this) };
  }

  // ---- closing

  async #close(): Promise<void> {
    // Stop the timers before anything that waits for the disk, so that a hung disk leaves none running.
    this.#space?.stop();
    await Promise.all([this.#scrub.stop(), this.#watch?.stop()]);
    for (const { shard } of this.#shards) await shard.idle();
    await this.#open?.eraser.idle();
    this.fail('the storage is closed', undefined);
    // Wait a second time for each storage shard's write queue to empty. New writes are rejected by now, but
    // those submitted during the first wait may still be in flight.
    for (const { shard } of this.#shards) await shard.idle();
    for (const snapshots of this.#snapshots.values()) await snapshots.close();
    await Promise.allSettled([...this.#removals, this.#spareSpaceChanges, this.#open?.eraser.idle()]);
    await this.#closeFiles();
    await this.#lock.release().finally(() => this.#settings.pin?.release());
  }

  /** Closes every file and ignores errors, since no acknowledged data depends on a successful close. */
  async #closeFiles(): Promise<void> {
    await this.#marks?.close().catch(() => {});
    await this.#hardStates?.close().catch(() => {});
    for (const { shard } of this.#shards) await shard.backend.close().catch(() => {});
  }

  /**
   * Returns a group's snapshot store, creating it on first use. There is only one per group, because the
   * store must know of all pending operations in the group's snapshot folder.
   */
  #snapshotsOf(group: GroupId): SnapshotFiles {
    const known = this.#snapshots.get(group);
    if (known !== undefined) return known;
    const failure = (): StorageFailed | null =>
      this.#failure ?? (this.#snapshots.get(group) === snapshots ? null : deleted(group));
    const space = (): SpaceWatch | null => this.#space;
    const options = { directory: this.#snapshotFolder(group), seed: this.seed, failure, space };
    const snapshots: SnapshotFiles = new SnapshotFiles(this.#settings.platform.disk, options);
    this.#snapshots.set(group, snapshots);
    return snapshots;
  }

  /** Fails a group's snapshot store, waits for its operations in flight, and removes its folder. */
  async #removeSnapshots(group: GroupId): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const idle = this.#snapshots.get(group)?.idle() ?? Promise.resolve();
    this.#snapshots.delete(group);
    const removal = idle.then(() =>
      removeSnapshotFolder(this.#settings.platform.disk, this.#snapshotFolder(group)),
    );
    this.#removals.add(removal);
    try {
      await removal;
    } catch (cause) {
      throw this.#failureOf(`the snapshots of group ${group} could not be deleted`, cause);
    } finally {
      this.#removals.delete(removal);
    }
  }

  #snapshotFolder(group: GroupId): string {
    return `${this.#settings.directory}/${this.#files().fileNames.snapshots(group)}`;
  }

  #files(): OpenFiles {
    if (this.#open === null) throw new Error('the storage is not open yet');
    return this.#open;
  }
}

interface ClosedLog {
  readonly log: GroupLog;
  readonly boot: number;
}

interface OpenFiles {
  readonly fileNames: LogFileNames;
  readonly hardStates: HardStateFiles;
  readonly marks: WatermarkFile;
  readonly logs: FoundLogs;
  readonly eraser: MetadataEraser;
}

function deleted(group: GroupId): StorageFailed {
  return new StorageFailed(`the log of group ${group} was deleted`);
}
