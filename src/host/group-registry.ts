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
 * Which group uses which log of a storage, and who each replica is: the cluster that it belongs to, and its incarnation where that is
 * another than the storage's.
 *
 * It is a log like the others, in the same storage: so it is durable by the same syncs, its damage is found in the same way, and every
 * storage that keeps logs can keep it. Each entry is a list of records; of one log the latest counts. All that is durable soon stands in a
 * snapshot as well, which stands in for entries that the disk loses.
 */
export class GroupRegistry {
  #log: LogStorage;
  #boot: number;
  readonly #records: LogRecords;
  /** Logs that may be there without a record: found at the opening, or used since by a group that has no cluster yet. */
  readonly #unnoted: Set<GroupId>;
  readonly #snapshots: SnapshotStorage;
  /** The latest; null: there is none. */
  #snapshot: SnapshotMeta | null;
  #lastIndex: number;
  #writes = 0;
  /** Notes that are not durable. */
  #underWay = 0;
  /** The snapshot that is being written, and those that have to follow. */
  #keeping: Promise<void> | null = null;

  private constructor(instance: StorageInstance, { log, records, snapshots, snapshot }: OpenedRegistry) {
    this.#log = log;
    this.#boot = instance.identity.boot;
    this.#unnoted = new Set(instance.groups);
    this.#records = records;
    this.#snapshots = snapshots;
    this.#snapshot = snapshot;
    this.#lastIndex = log.recovered.lastIndex;
  }

  /** @throws StorageRefused (`damaged`) when it is not whole: nobody knows then who the replicas are. */
  static async open(instance: StorageInstance): Promise<GroupRegistry> {
    const opened = await openRegistry(instance);
    const { damage } = opened.log.recovered;
    if (damage !== null) throw damaged(damage.report);
    const registry = new GroupRegistry(instance, opened);
    if (registry.#lastIndex >= opened.first) await registry.#keepSnapshot();
    registry.#watch(instance);
    return registry;
  }

  /** The one that a group uses; null when it never used any, or was removed. */
  find(group: GroupId): LogRecord | null {
    return this.#records.find(group);
  }

  /** Whose replica here is that one; null: none is. */
  groupOf(incarnation: Incarnation): GroupId | null {
    return (
      this.#records.all.find((one) => one.use === 'live' && one.incarnation === incarnation)?.group ?? null
    );
  }

  /** Logs of which nobody needs anything. */
  gone(): LogRecord[] {
    return this.#records.all.filter(({ use }) => use === 'gone');
  }

  /** Whether there is, or was, a log of that name. */
  isTaken(name: GroupId): boolean {
    return this.#records.of(name) !== null;
  }

  /** A name that no log ever had. */
  freeName(group: GroupId): GroupId {
    return this.#records.freeName(group, this.#unnoted);
  }

  /** A group uses the log of its own name, of which nothing is noted yet: no other may be given that. */
  reserve(name: GroupId): void {
    this.#unnoted.add(name);
  }

  /** All or none; durable when it resolves. */
  async note(records: readonly LogRecord[]): Promise<void> {
    this.#records.take(records);
    this.#lastIndex += 1;
    const payload = Buffer.from(JSON.stringify(records));
    const entry: CommandEntry = { kind: 'command', index: this.#lastIndex, term: 1, payload };
    this.#underWay += 1;
    try {
      await this.#log.write({
        writeId: this.#nextWriteId(),
        // Nobody votes here, but entries have to be of some term.
        ...(this.#lastIndex === 1 ? { hardState: { term: 1, votedFor: null } } : {}),
        entries: [entry],
      });
    } finally {
      this.#underWay -= 1;
    }
    // Many groups may be founded at a time: one snapshot is for all of them.
    this.#keeping ??= this.#keepSnapshots().finally(() => {
      this.#keeping = null;
    });
  }

  #watch(instance: StorageInstance): void {
    this.#log.failed
      ?.then(() => this.#repair(instance))
      // The next note fails as well, and has the storage opened anew.
      .catch(() => {});
  }

  /** The disk lost a part of it, of which all is known here. */
  async #repair(instance: StorageInstance): Promise<void> {
    if (instance.closeLog === undefined) return;
    await instance.closeLog(REGISTRY);
    this.#log = await instance.openLog(REGISTRY, { snapshot: this.#snapshot });
    this.#boot = instance.identity.boot;
    // What later entries say is so still.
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

  /** Whatever comes in between, the log has all of it. */
  async #keepSnapshots(): Promise<void> {
    try {
      while (this.#underWay === 0 && (this.#snapshot?.index ?? 0) < this.#lastIndex)
        await this.#keepSnapshot();
    } catch {
      // The storage has failed, which it tells itself, or is closed. The next opening does it.
    }
  }

  /** The log goes on from the snapshot before this one, so that either is enough. */
  async #keepSnapshot(): Promise<void> {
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
    `${report}. So it is not known which groups the storage holds, and who this replica is in each. Keep a copy, then ` +
      'empty the directory: every group comes back from its other members.',
  );
}
