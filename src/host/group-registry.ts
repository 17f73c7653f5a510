import type { GroupId, Incarnation } from '../raft/identity.ts';
import type { CommandEntry } from '../raft/log/entry.ts';
import { emptyConfiguration } from '../raft/membership/configuration.ts';
import type { LogStorage, SnapshotMeta, SnapshotStorage, StorageInstance } from '../storage/contract.ts';
import { StorageRefused } from '../storage/errors.ts';
import {
  type LogRecord,
  type LogRecords,
  type OpenedRegistry,
  openRegistry,
  REGISTRY,
} from '../storage/log-records.ts';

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
  /**
   * The names of logs that may exist without a registry record: those found when the storage was opened, and
   * those of groups that have no cluster id yet. These names must not be given to a new log.
   */
  readonly #unregistered: Set<GroupId>;
  readonly #snapshots: SnapshotStorage;
  /** The registry's latest snapshot, or null if there is none. */
  #snapshot: SnapshotMeta | null;
  #lastIndex: number;
  #writes = 0;
  /** The number of writes to the group registry's log that are not durable yet. */
  #pendingWrites = 0;
  /**
   * The running task that writes snapshots of the group registry until the latest one covers the registry's
   * whole log, or null if no such task is running.
   */
  #snapshotting: Promise<void> | null = null;

  private constructor(instance: StorageInstance, { log, records, snapshots, snapshot }: OpenedRegistry) {
    this.#log = log;
    this.#boot = instance.identity.boot;
    this.#unregistered = new Set(instance.groups);
    this.#records = records;
    this.#snapshots = snapshots;
    this.#snapshot = snapshot;
    this.#lastIndex = log.recovered.lastIndex;
  }

  /**
   * Opens the registry that records each group's log and replica identity in a shared storage.
   *
   * @throws StorageRefused (`damaged`) if the registry is damaged, because those identities are then unknown.
   */
  static async open(instance: StorageInstance): Promise<GroupRegistry> {
    const opened = await openRegistry(instance);
    const { damage } = opened.log.recovered;
    if (damage !== null) throw damaged(damage.report);
    const registry = new GroupRegistry(instance, opened);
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

  /**
   * Returns the registry records of logs that no group needs any longer, and whose disk space has not been
   * freed yet.
   */
  unusedLogs(): LogRecord[] {
    return this.#records.all.filter(({ use }) => use === 'gone');
  }

  /** Whether the registry has a record of a current or former log with this name. */
  isTaken(name: GroupId): boolean {
    return this.#records.of(name) !== null;
  }

  /** Returns a log name for the group that has never been used. */
  freeName(group: GroupId): GroupId {
    return this.#records.freeName(group, this.#unregistered);
  }

  /**
   * Reserves the name of a log that a group is using but that has no registry record yet, so that `freeName`
   * never returns it.
   */
  reserve(name: GroupId): void {
    this.#unregistered.add(name);
  }

  /** Appends the records atomically, and resolves once they are durable. */
  async append(records: readonly LogRecord[]): Promise<void> {
    this.#records.apply(records);
    this.#lastIndex += 1;
    const payload = Buffer.from(JSON.stringify(records));
    const entry: CommandEntry = { kind: 'command', index: this.#lastIndex, term: 1, payload };
    this.#pendingWrites += 1;
    try {
      await this.#log.write({
        writeId: this.#nextWriteId(),
        // The group registry is stored as a Raft log but holds no elections. Its entries still need a term,
        // so the first write sets term 1.
        ...(this.#lastIndex === 1 ? { hardState: { term: 1, votedFor: null } } : {}),
        entries: [entry],
      });
    } finally {
      this.#pendingWrites -= 1;
    }
    // Snapshot the registry, unless a snapshot task is already running. Many groups may be bootstrapped at
    // once, and one snapshot can cover all their records.
    this.#snapshotting ??= this.#writeSnapshots().finally(() => {
      this.#snapshotting = null;
    });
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
    // Replaying the later entries on top of it still gives the same state.
    const payload = Buffer.from(JSON.stringify(this.#records.all));
    let { damage } = this.#log.recovered;
    while (damage !== null) {
      const [hole] = damage.holes;
      if (hole === undefined) return;
      const entry: CommandEntry = { kind: 'command', index: hole.to, term: 1, payload };
      damage = (await this.#log.repair([entry]))?.damage ?? null;
    }
    this.#watch(instance);
  }

  /**
   * Writes snapshots of the registry until the latest covers every log entry. An interruption is harmless,
   * because the log has all the records.
   */
  async #writeSnapshots(): Promise<void> {
    try {
      while (this.#pendingWrites === 0 && (this.#snapshot?.index ?? 0) < this.#lastIndex)
        await this.#writeSnapshot();
    } catch {
      // Ignore a failure to snapshot the registry: the storage is closed, or has failed and reports that
      // itself. The snapshot is written the next time the registry is opened.
    }
  }

  /**
   * Writes a snapshot of all registry records. The registry's log is compacted only up to the previous
   * snapshot, so that the records can still be recovered if either of the two snapshots is lost.
   */
  async #writeSnapshot(): Promise<void> {
    const before = this.#snapshot;
    const at = { index: this.#lastIndex, term: 1, configuration: emptyConfiguration };
    this.#snapshot = await this.#snapshots.write(at, [Buffer.from(JSON.stringify(this.#records.all))]);
    if (before === null || before.index <= this.#log.recovered.floor.index) return;
    const { index, term, configuration } = before;
    await this.#log.write({
      writeId: this.#nextWriteId(),
      entries: [],
      floor: { index, term, configuration },
    });
  }

  #nextWriteId(): { readonly boot: number; readonly sequence: number } {
    this.#writes += 1;
    return { boot: this.#boot, sequence: this.#writes };
  }
}

function damaged(report: string): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${report}. It is therefore unknown which groups the storage holds and what this replica's identity is in each. Keep a copy, then ` +
      'empty the directory so that every group recovers from its other members.',
  );
}
