import { Histogram } from '../../metrics/histogram.ts';
import type { DirectoryLock } from '../../platform/disk.ts';
import type { HardState } from '../../raft/effect.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { Configuration } from '../../raft/membership/configuration.ts';
import type {
  LogStorage,
  OpenLogOptions,
  SnapshotStorage,
  StorageIdentity,
  StorageInstance,
  StorageSpace,
  StorageStats,
} from '../contract.ts';
import { type LostPromises, StorageFailed, type StorageRefused } from '../errors.ts';
import { refuseBadName } from '../names.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import type { GroupLog } from './log/group-log.ts';
import { Scrub } from './log/scrub.ts';
import type { Commit, ShardHost } from './log/shard-host.ts';
import { type FloorRecord, writeFloor } from './metadata/floor-file.ts';
import { HardStateFiles } from './metadata/hard-state-file.ts';
import { type IdentityRecord, seedOf, writeIdentity } from './metadata/identity-file.ts';
import { WatermarkFile } from './metadata/watermark-file.ts';
import { classifyLog, type LogClassification } from './recovery/classify-log.ts';
import { describeVerdict } from './recovery/describe-verdict.ts';
import { groupsIn, readRecords } from './recovery/group-records.ts';
import { openGroupLog, reopenGroupLog } from './recovery/open-log.ts';
import { type OpenedShard, openShard, shardName, shardNumberOf } from './recovery/open-shard.ts';
import { hardStateOf, type Records, type RefusedVerdict, recover, type Verdict } from './recovery/recover.ts';
import { latestReadableConfiguration } from './recovery/recovered-log.ts';
import { asRefusal, damagedLogError, lostIdentityError, refuseMissingCodec } from './refusals.ts';
import { SnapshotFiles } from './snapshots/snapshot-files.ts';
import { SpaceWatch } from './space-watch.ts';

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
  #hasHardState = true;
  readonly #lostHardStates = new Map<GroupId, string>();
  #marks: WatermarkFile | null = null;
  #space: SpaceWatch | null = null;
  readonly #shards: OpenedShard[] = [];
  readonly #opened = new Set<GroupId>();
  readonly #logs = new Map<GroupId, GroupLog>();
  /** Logs that were opened and then closed again by this instance. */
  readonly #closedLogs = new Map<GroupId, GroupLog>();
  #identityWriting: Promise<void> | null = null;
  readonly #scrub: Scrub;
  readonly #snapshots = new Map<GroupId, SnapshotFiles>();
  #failure: StorageFailed | null = null;
  #resolveFailed: (failure: StorageFailed) => void = () => {};
  readonly failed = new Promise<StorageFailed>((resolve) => {
    this.#resolveFailed = resolve;
  });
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
      await instance.#openFiles({ isNew });
      if (isNew) instance.#refuseUnlessEmpty();
      else await instance.#refuseDamage();
      instance.#refuseMissingCodec();
      await instance.#files().hardStates.settle();
      for (const { shard } of instance.#shards) await shard.backend.settle();
      const identity = { ...found, boot: found.boot + 1 };
      await writeIdentity(settings.platform.disk, settings.directory, identity);
      instance.#identity = identity;
      instance.#scrub.start();
      return instance;
    } catch (error) {
      await instance.#closeFiles();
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
    return groupsIn(this.#files(), this.#shards);
  }

  /**
   * Describes how a group's term and vote were lost, if its log was opened without them. Otherwise returns
   * null.
   */
  lostHardStateOf(group: GroupId): string | null {
    return this.#lostHardStates.get(group) ?? null;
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
    const used = this.#closedLogs.get(group);
    if (used !== undefined) return this.#reopenLog(used, options);
    this.#opened.add(group);
    const { shard, found } = this.#shardOf(group);
    const classification = await this.#classifyForOpen(group, options).catch((error: unknown) => {
      this.#opened.delete(group);
      throw asRefusal(this.#settings.directory, error);
    });
    const { verdict, dead } = classification;
    if (isRefused(verdict)) {
      this.#opened.delete(group);
      const affectedGroups = this.isShared ? [group] : this.groups;
      throw this.#refusal(group, verdict, await this.#lostPromises(affectedGroups));
    }
    const log = await openGroupLog(
      { shard, found, group, label: this.#labelOf(group) },
      verdict,
      classification,
    );
    if (verdict.kind === 'clean') {
      // Opening a log normally writes a marker block (the open record) at once. A storage shared by many
      // groups defers it until the log's first write, so that opening hundreds of logs does not cost one sync
      // each.
      if (!this.isShared) await shard.submitFill(() => shard.writeOpenRecords([log]));
      if (dead !== null) shard.compact(group, dead);
    }
    found.release(group);
    this.#logs.set(group, log);
    return log;
  }

  async closeLog(group: GroupId): Promise<void> {
    const log = this.#logs.get(group);
    if (log === undefined) return;
    await log.idle();
    this.#logs.delete(group);
    this.#closedLogs.set(group, log);
    this.#opened.delete(group);
  }

  /** Starts reporting free disk space to the callback. Call it at most once. */
  watchSpace(onSpace: (space: StorageSpace) => void): void {
    if (this.#settings.reserveBytes === 0) return;
    this.#space = new SpaceWatch(this.#settings, onSpace);
  }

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

  failureOf(what: string, cause: unknown): StorageFailed {
    const why = cause instanceof Error ? `: ${cause.message}` : '';
    return new StorageFailed(`${this.#settings.directory}: ${what}${why}`, { cause });
  }

  /**
   * Marks the instance as permanently failed (poisons it): nothing more is written, and all queued writes are
   * rejected. Only the first failure is kept.
   */
  fail(what: string, cause: unknown): StorageFailed {
    if (this.#failure === null) {
      this.#failure = this.failureOf(what, cause);
      for (const { shard } of this.#shards) shard.rejectQueued(this.#failure);
      if (this.#closing === null) this.#resolveFailed(this.#failure);
    }
    return this.#failure;
  }

  async saveHardState(group: GroupId, hardState: HardState): Promise<void> {
    await this.#files().hardStates.write(group, hardState);
  }

  async saveFloor(group: GroupId, floor: FloorRecord): Promise<void> {
    const { directory, platform } = this.#settings;
    await writeFloor(platform.disk, { directory, group }, floor, this.seed);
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

  now(): number {
    return this.#settings.platform.clock.now();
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
  }

  logOf(group: GroupId): GroupLog | null {
    return this.#logs.get(group) ?? this.#closedLogs.get(group) ?? null;
  }

  deadBelow(group: GroupId): number {
    return this.#files().marks.find(group).lowestNumber;
  }

  // ---- opening

  async #reopenLog(log: GroupLog, { snapshot }: OpenLogOptions): Promise<GroupLog> {
    const { group } = log;
    this.#opened.add(group);
    this.#closedLogs.delete(group);
    // Before reopening a closed log, wait for its pending work, such as background copying of its entries out
    // of old segment files.
    await log.idle();
    await this.#changeIdentity('the new boot number', (identity) => ({
      ...identity,
      boot: identity.boot + 1,
    }));
    const reopened = await reopenGroupLog(this.#shardOf(group).shard, log, snapshot);
    this.#logs.set(group, reopened);
    return reopened;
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

  async #openFiles({ isNew }: { readonly isNew: boolean }): Promise<void> {
    const settings = this.#settings;
    const { directory, platform, shards } = settings;
    const { disk, clock } = platform;
    const names = await disk.list(directory);
    // The hard-state files are created before the identity file, so an existing storage without them has lost
    // them. Recreating them empty would wrongly claim that the replica never voted.
    this.#hasHardState = isNew || (await HardStateFiles.exist(disk, directory));
    this.#hardStates = this.#hasHardState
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
  }

  /**
   * Refuses a directory that has data but no identity file. A new storage writes its identity before any
   * data, so the file must have been lost.
   */
  #refuseUnlessEmpty(): void {
    const { hardStates, marks } = this.#files();
    const isEmpty = this.#shards.every(({ found }) => found.isEmpty);
    if (isEmpty && hardStates.isEmpty && marks.groups.length === 0) return;
    throw lostIdentityError(this.#settings.directory, 'the identity file is missing, but there is a log');
  }

  async #refuseDamage(): Promise<void> {
    for (const group of this.groups) {
      const { verdict } = await this.#classify(group);
      if (verdict.kind === 'tail-lost') this.#shardOf(group).lostNumbers.set(group, verdict.lost.to);
      // Refuse the whole storage if a group has lost its vote or compaction point. In a storage shared by
      // several groups, the others keep working, and only opening that group's log is refused.
      if (isRefused(verdict) && !(this.isShared && this.#hasHardState))
        throw this.#refusal(group, verdict, await this.#lostPromises(this.groups));
    }
    if (this.#hasHardState || this.#settings.logOnly === true) return;
    // Both hard-state files are missing. Refuse even though no group has any data, because a replica can vote
    // without ever storing an entry.
    throw damagedLogError(this.#settings.directory, bothFilesMissing, { configurations: [] });
  }

  async #lostPromises(groups: readonly GroupId[]): Promise<Omit<LostPromises, 'what'>> {
    const configurations: (Configuration | null)[] = [];
    for (const group of groups) {
      const { shard, found } = this.#shardOf(group);
      const classified = await this.#classify(group);
      const snapshot = await this.#snapshotsOf(group).latest();
      configurations.push(
        await latestReadableConfiguration(classified, snapshot, found.intactOf(group), shard),
      );
    }
    return { configurations };
  }

  #refuseMissingCodec(): void {
    const { directory, platform } = this.#settings;
    for (const group of this.groups) {
      const { lowestNumber } = this.#files().marks.find(group);
      const blocks = this.#shardOf(group).found.of(group);
      refuseMissingCodec(blocks, { directory, group, lowestNumber }, platform.work);
    }
  }

  async #classify(
    group: GroupId,
    { isNew = false }: Pick<OpenLogOptions, 'isNew'> = {},
  ): Promise<{ verdict: Verdict; records: Records; floor: FloorRecord | null }> {
    const { directory, platform } = this.#settings;
    const sources = { disk: platform.disk, directory, seed: this.seed, ...this.#files() };
    const { records: found, floor } = await readRecords(group, sources, this.#shardOf(group).found);
    const records: Records = isNew ? { ...found, hardState: { kind: 'none' } } : found;
    const verdict = recover(records);
    if (this.#settings.logOnly !== true || verdict.kind !== 'hard-state-lost')
      return { verdict, records, floor };
    this.#lostHardStates.set(group, `${this.#labelOf(group)}: ${describeVerdict(verdict)}`);
    const assumed = { ...records, hardState: hardStateOf(records) };
    return { verdict: recover(assumed), records: assumed, floor };
  }

  /**
   * Determines whether a group's log is intact or damaged, and where it starts.
   *
   * @returns that classification, plus `dead`: the log index and block number below which snapshots and
   *   blocks can be deleted, or null if there is no compaction point.
   */
  async #classifyForOpen(
    group: GroupId,
    { snapshot, ...options }: OpenLogOptions,
  ): Promise<LogClassification & { readonly dead: Pick<FloorRecord, 'index' | 'lowestNumber'> | null }> {
    const { verdict, records, floor } = await this.#classify(group, options);
    const { found } = this.#shardOf(group);
    const classification = await classifyLog({
      verdict,
      records,
      floor,
      liveOf: (numbers) => found.liveOf(group, numbers),
      snapshot,
      latest: () => this.#snapshotsOf(group).latest(),
      damagedAhead: () => this.#snapshotsOf(group).damagedAhead,
    });
    if (floor === null) return { ...classification, dead: null };
    const index = Math.min(floor.index, classification.floor?.index ?? 0);
    return { ...classification, dead: { index, lowestNumber: floor.lowestNumber } };
  }

  #refusal(group: GroupId, verdict: RefusedVerdict, lost: Omit<LostPromises, 'what'>): StorageRefused {
    const what = this.#hasHardState ? describeVerdict(verdict) : bothFilesMissing;
    return damagedLogError(this.#settings.directory, `${this.#labelOf(group)}: ${what}`, lost);
  }

  #labelOf(group: GroupId): string {
    return `shard ${this.#shardNumberOf(group)}, group ${group}`;
  }

  // ---- closing

  async #close(): Promise<void> {
    // Stop the timers before anything that waits for the disk, so that a hung disk leaves none running.
    this.#space?.stop();
    await this.#scrub.stop();
    for (const { shard } of this.#shards) await shard.idle();
    this.fail('the storage is closed', undefined);
    // Wait a second time for each storage shard's write queue to empty. New writes are rejected by now, but
    // those submitted during the first wait may still be in flight.
    for (const { shard } of this.#shards) await shard.idle();
    for (const snapshots of this.#snapshots.values()) await snapshots.idle();
    await this.#closeFiles();
    await this.#lock.release();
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
    let snapshots = this.#snapshots.get(group);
    if (snapshots === undefined) {
      const directory = `${this.#settings.directory}/snapshots-${group}`;
      const options = { directory, seed: this.seed, failure: () => this.#failure };
      snapshots = new SnapshotFiles(this.#settings.platform.disk, options);
      this.#snapshots.set(group, snapshots);
    }
    return snapshots;
  }

  #files(): { readonly hardStates: HardStateFiles; readonly marks: WatermarkFile } {
    if (this.#hardStates === null || this.#marks === null) throw new Error('the storage is not open yet');
    return { hardStates: this.#hardStates, marks: this.#marks };
  }

  #shardOf(group: GroupId): OpenedShard {
    const shard = this.#shards[this.#shardNumberOf(group)];
    if (shard === undefined)
      throw new Error(`the storage shard that should hold the log of group ${group} is not open`);
    return shard;
  }

  #shardNumberOf(group: GroupId): number {
    return shardNumberOf(group, this.#settings.shards);
  }
}

const bothFilesMissing = 'both hard-state files are missing, so it is not known how this replica voted';

function isRefused(verdict: Verdict): verdict is RefusedVerdict {
  return verdict.kind === 'hard-state-lost' || verdict.kind === 'floor-lost';
}
