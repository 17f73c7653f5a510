import type { Clock } from '../platform/clock.ts';
import { foldName } from '../platform/file-names.ts';
import { Timer } from '../platform/timer.ts';
import type { GroupId, Incarnation } from '../raft/identity.ts';
import type { CommandEntry, Index } from '../raft/log/entry.ts';
import { emptyConfiguration } from '../raft/membership/configuration.ts';
import type {
  LogStorage,
  SnapshotMeta,
  SnapshotStorage,
  StorageInstance,
  WriteRequest,
} from '../storage/contract.ts';
import { StorageFailed, StorageRefused } from '../storage/errors.ts';
import {
  DEFAULT_GROUP,
  type LogRecord,
  type LogRecords,
  type OpenedRegistry,
  openRegistry,
  REGISTRY,
} from '../storage/log-records.ts';

/**
 * A snapshot of the registry holds all records. Up to this many, one is written after every change. Beyond
 * that, changes are collected for one millisecond per record, so that the snapshots take a fixed share of the
 * disk's time however many groups there are.
 */
const UNPACED_RECORDS_MAX = 64;

/**
 * Records which log of a shared storage each group uses, and each replica's identity: its cluster id, and its
 * incarnation if that differs from the storage's.
 *
 * The registry is an ordinary log in the same storage. It is made durable by the same syncs, its corruption
 * is detected in the same way, and any storage that can hold logs can hold it. Each entry is a list of
 * records, and the latest record for a log wins. Durable records are soon copied into a snapshot too, which
 * covers for entries that the disk loses.
 */
export class GroupRegistry {
  #log: LogStorage;
  #boot: number;
  readonly #records: LogRecords;
  /** The logs without a record that the storage held when it was opened, or null if it cannot list its logs. */
  readonly #unregistered: Set<GroupId> | null;
  /** The logs that are named after their groups, by the key that similar file names share. */
  readonly #plainNames = new Map<string, GroupId>();
  /** The forgotten records that the log may still mention, each with the log's last index at the time. */
  #forgotten: { readonly record: LogRecord; readonly index: Index }[] = [];
  readonly #snapshots: SnapshotStorage;
  /** The registry's latest snapshot, or null if there is none. */
  #snapshot: SnapshotMeta | null;
  /** Lets the storage delete the snapshot before the latest one. */
  #releasePrevious: () => void = () => {};
  #hasChangedSinceSnapshot = false;
  /** The snapshot that is being written, or null if there is none. */
  #snapshotting: Promise<void> | null = null;
  readonly #timer: Timer | null;
  #isStopped = false;
  #lastIndex: number;
  #writes = 0;
  #lastWrite: Promise<void> = Promise.resolve();
  readonly #failing = Promise.withResolvers<StorageFailed>();
  /** Resolves when a write fails. The records in memory may then be ahead of the disk, so it must be reopened. */
  readonly failed = this.#failing.promise;

  private constructor(
    instance: StorageInstance,
    { log, records, snapshots, snapshot }: OpenedRegistry,
    clock: Clock | null,
  ) {
    const { groups } = instance;
    this.#log = log;
    this.#boot = instance.identity.boot;
    this.#unregistered =
      groups === undefined ? null : new Set(groups.filter((name) => records.of(name) === null));
    for (const name of [REGISTRY, DEFAULT_GROUP, ...(this.#unregistered ?? [])]) this.claimName(name);
    for (const { log, group } of records.all) if (log === group) this.claimName(log);
    this.#records = records;
    this.#snapshots = snapshots;
    this.#snapshot = snapshot;
    this.#timer = clock && new Timer(clock);
    this.#lastIndex = log.recovered.lastIndex;
  }

  /**
   * Opens the registry that records each group's log and replica identity in a shared storage.
   *
   * @param clock - Paces the snapshots of a large registry. Without it they are written at once.
   * @throws StorageRefused (`damaged`) if the registry is damaged, because those identities are then unknown.
   */
  static async open(instance: StorageInstance, clock: Clock | null = null): Promise<GroupRegistry> {
    const opened = await openRegistry(instance);
    const { damage } = opened.log.recovered;
    if (damage !== null) throw damaged(damage.report);
    const registry = new GroupRegistry(instance, opened, clock);
    if (registry.#lastIndex >= opened.first) await registry.#writeSnapshot();
    registry.#watch(instance);
    return registry;
  }

  /** Returns the record of the log that a group uses, or null if the group has none or was removed. */
  find(group: GroupId): LogRecord | null {
    return this.#records.find(group);
  }

  /**
   * Returns the group whose local replica has this incarnation (the random id that a replica gets with fresh
   * storage), or null if there is none.
   */
  groupOf(incarnation: Incarnation): GroupId | null {
    return (
      this.#records.all.find((one) => one.use === 'live' && one.incarnation === incarnation)?.group ?? null
    );
  }

  /** Returns the records of the logs that no group needs any longer. */
  unusedLogs(): LogRecord[] {
    return this.#records.all.filter(({ use }) => use === 'gone' || use === 'cleared');
  }

  get hasQuarantined(): boolean {
    return this.#records.all.some(({ use }) => use === 'aside');
  }

  quarantinedOf(group: GroupId): LogRecord[] {
    return this.#records.quarantinedOf(group);
  }

  /** The names of the groups that have a live log, or may have one that a standalone node left. */
  get groups(): GroupId[] {
    const live = this.#records.all.filter(({ use }) => use === 'live').map(({ group }) => group);
    const unregistered = [...(this.#unregistered ?? [])].filter((name) => !this.isTaken(name));
    return [...live, ...unregistered.filter((name) => name !== REGISTRY)];
  }

  /**
   * Whether the host has ever removed the group. The record of the log that is named after the group shows that, and is
   * kept for ever. A wipe or a quarantine also takes that log out of use, but marks its successor.
   */
  wasRemoved(group: GroupId): boolean {
    const isRetired = (this.#records.of(group)?.use ?? 'live') !== 'live';
    return isRetired && this.find(group)?.wasNeverRemoved !== true;
  }

  /** Whether any log of this storage has ever been taken out of use. */
  get hasRetired(): boolean {
    return this.#records.hasRetired;
  }

  recordOf(log: GroupId): LogRecord | null {
    return this.#records.of(log);
  }

  /** Whether the registry has a record of a current or former log with this name. */
  isTaken(name: GroupId): boolean {
    return this.#records.of(name) !== null;
  }

  /**
   * Reserves a group's name for its log. Returns false if the name ends in a dot, or differs from another
   * log's only in case. Such names are not portable as file names, so the log then needs a generated name.
   */
  claimName(group: GroupId): boolean {
    const key = foldName(group);
    const owner = this.#plainNames.getOrInsert(key, group);
    return owner === group && !group.endsWith('.');
  }

  /** Whether the storage may hold a log of this name that has no record, as a standalone node leaves it. */
  mayBeUnregistered(name: GroupId): boolean {
    return !this.isTaken(name) && (this.#unregistered?.has(name) ?? true);
  }

  /** Appends the records atomically, and resolves once they are durable. */
  async append(records: readonly LogRecord[]): Promise<void> {
    this.#records.apply(records);
    this.#hasChangedSinceSnapshot = true;
    await this.#appendEntry(records);
    this.#scheduleSnapshot();
  }

  /**
   * Drops the record of a log that has been erased. The next snapshot makes that durable.
   *
   * The record of a log that is named after its group is kept. Such a log may have voted with the storage's
   * incarnation, and without the record the host would give the group that incarnation again.
   */
  forget(record: LogRecord): void {
    if (record.log === record.group) return;
    this.#records.forget(record.log);
    this.#forgotten.push({ record, index: this.#lastIndex });
    this.#hasChangedSinceSnapshot = true;
  }

  /** Tests with an empty write whether the storage still works. If it does not, `failed` resolves. */
  async probe(): Promise<void> {
    await this.#write({ entries: [] }).catch(() => {});
  }

  /** Stops scheduling snapshots. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  /** Stops, and writes a last snapshot if one is due. Never rejects. */
  async close(): Promise<void> {
    this.stop();
    await this.#snapshotting;
    if (this.#hasChangedSinceSnapshot) await this.#writeSnapshot().catch(() => {});
  }

  #appendEntry(records: readonly LogRecord[]): Promise<void> {
    this.#lastIndex += 1;
    const payload = Buffer.from(JSON.stringify(records));
    const entry: CommandEntry = { kind: 'command', index: this.#lastIndex, term: 1, payload };
    // The group registry is stored as a Raft log but holds no elections. Its entries still need a term, so the
    // first write sets term 1.
    const first = this.#lastIndex === 1 ? { hardState: { term: 1, votedFor: null } } : {};
    this.#lastWrite = this.#write({ ...first, entries: [entry] });
    return this.#lastWrite;
  }

  async #write(request: Omit<WriteRequest, 'writeId'>): Promise<void> {
    this.#writes += 1;
    try {
      await this.#log.write({ writeId: { boot: this.#boot, sequence: this.#writes }, ...request });
    } catch (cause) {
      this.#failing.resolve(
        cause instanceof StorageFailed
          ? cause
          : new StorageFailed('the group registry could not be written', { cause }),
      );
      throw cause;
    }
  }

  #watch(instance: StorageInstance): void {
    this.#log.failed
      ?.then(() => this.#repair(instance))
      // Ignore a failed repair of the registry's log: the next append to that log then fails too, which
      // causes the storage to be reopened.
      .catch(() => {});
  }

  /** Repairs the registry's log from the records in memory after the disk has lost part of it. */
  async #repair(instance: StorageInstance): Promise<void> {
    if (instance.closeLog === undefined) return;
    await instance.closeLog(REGISTRY);
    this.#log = await instance.openLog(REGISTRY, { snapshot: this.#snapshot });
    this.#boot = instance.identity.boot;
    // Replace each entry that the registry's log has lost with one that holds all current registry records.
    // Replaying the later entries on top of it still gives the same state. Forgotten records are included,
    // because an earlier entry may list their logs as live.
    const records = [...this.#forgotten.map(({ record }) => record), ...this.#records.all];
    const payload = Buffer.from(JSON.stringify(records));
    let { damage } = this.#log.recovered;
    while (damage !== null) {
      const [hole] = damage.holes;
      if (hole === undefined) return;
      const entry: CommandEntry = { kind: 'command', index: hole.to, term: 1, payload };
      damage = (await this.#log.repair([entry]))?.damage ?? null;
    }
    this.#watch(instance);
  }

  /** Starts a snapshot now or soon, unless one is already due. One snapshot covers all changes before it. */
  #scheduleSnapshot(): void {
    if (
      this.#isStopped ||
      this.#snapshotting !== null ||
      this.#timer?.isRunning ||
      !this.#hasChangedSinceSnapshot
    )
      return;
    const start = (): void => {
      this.#snapshotting = this.#writeSnapshot().then(
        () => {
          this.#snapshotting = null;
          this.#scheduleSnapshot();
        },
        // A failure is harmless, because the log has all the records. The next change tries again.
        () => {
          this.#snapshotting = null;
          this.#hasChangedSinceSnapshot = true;
        },
      );
    };
    const { size } = this.#records;
    if (this.#timer === null || size <= UNPACED_RECORDS_MAX) start();
    else this.#timer.start(size, start);
  }

  /**
   * Writes a snapshot of all registry records. The registry's log is compacted only up to the previous
   * snapshot, so that the records can still be recovered if either of the two snapshots is lost.
   */
  async #writeSnapshot(): Promise<void> {
    const before = this.#snapshot;
    // If records were only forgotten, the new snapshot still needs an index of its own.
    if (before?.index === this.#lastIndex) await this.#appendEntry([]);
    const at = { index: this.#lastIndex, term: 1, configuration: emptyConfiguration };
    const content = Buffer.from(JSON.stringify(this.#records.all));
    this.#hasChangedSinceSnapshot = false;
    await this.#lastWrite;
    // Without the hold, the storage would delete the previous snapshot as soon as the new one is written. If the
    // previous one is lost already, the log must not be compacted up to it.
    const release = before && (await this.#snapshots.hold(before).catch(() => null));
    try {
      this.#snapshot = await this.#snapshots.write(at, [content]);
    } catch (error) {
      release?.();
      throw error;
    }
    if (before === null || release === null) return;
    this.#releasePrevious();
    this.#releasePrevious = release;
    if (before.index <= this.#log.recovered.floor.index) return;
    const { index, term, configuration } = before;
    await this.#write({ entries: [], floor: { index, term, configuration } });
    this.#forgotten = this.#forgotten.filter((one) => one.index > index);
  }
}

function damaged(report: string): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${report}. It is therefore unknown which groups the storage holds and what this replica's identity is in each. If every group has a leader elsewhere, ` +
      'move the directory aside so that each recovers from its other members.',
    { lostPromises: { what: report, configurations: [] } },
  );
}
