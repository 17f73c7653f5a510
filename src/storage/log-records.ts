import type { Random } from '../platform/random.ts';
import { sizes } from '../platform/sizes.ts';
import type { ClusterId, GroupId, Incarnation } from '../raft/identity.ts';
import type { Index } from '../raft/log/entry.ts';
import type { BootstrapMember } from '../raft/message.ts';
import type { LogStorage, SnapshotMeta, SnapshotStorage, StorageInstance } from './contract.ts';

/**
 * The name of the internal log that holds the group registry, which records which log of a shared storage
 * belongs to which group. No user group may have this name.
 */
export const REGISTRY: GroupId = 'kontiki.groups';

/**
 * The group name of a replica that was given no `group` option. A host stores this group's cluster id as that
 * of its whole storage, where a standalone node keeps its own, so that hosts and standalone nodes can open
 * each other's directories.
 */
export const DEFAULT_GROUP: GroupId = 'default';

const NAME_MAX = 64;

/**
 * A record in the group registry of a storage shared by several groups. It gives one log's group and the
 * identity of its replica. A group has at most one `live` log, and its other logs are never used again.
 */
export interface LogRecord {
  /** The name of the log in the storage. */
  readonly log: GroupId;
  readonly group: GroupId;
  /**
   * The state of the log. `live`: in use. `aside`: quarantined after a loss, a rollback or a replacement,
   * with all data kept. `gone`: no longer needed. `cleared`: no longer needed, and never opened again by any
   * release. Its data is deleted, or is being deleted.
   */
  readonly use: 'live' | 'aside' | 'gone' | 'cleared';
  /**
   * The incarnation (the unique id that a replica gets when its data is created) of the replica that uses
   * this log, or null if it is the same as the storage's.
   */
  readonly incarnation: Incarnation | null;
  readonly clusterId: ClusterId | null;
  /**
   * Present if this log replaced a damaged one that was set aside (quarantined): the name of the damaged log,
   * and why it was set aside.
   */
  readonly putAside?: { readonly log: GroupId; readonly why: string };
  /** Present if the group's earlier logs were only ever wiped or quarantined, so the host has never removed the group. */
  readonly wasNeverRemoved?: true;
  /**
   * True in the record of the log that is named after its group, if the group has been moved to other hosts. That record
   * is kept for ever. `host.remove` sets it to false.
   */
  readonly wasMoved?: boolean;
  /** Present if this log replaced one that had a configuration: the members that can readmit the replica. */
  readonly seeds?: readonly BootstrapMember[];
  /** Present only in the record that says whether the host has been drained (host/drain-marks.ts). */
  readonly isDrained?: boolean;
}

/**
 * The records that say which log of a shared storage belongs to which group. A later record for a log
 * replaces the earlier one.
 */
export class LogRecords {
  readonly #records = new Map<GroupId, LogRecord>();
  readonly #live = new Map<GroupId, LogRecord>();
  readonly #aside = new Map<GroupId, LogRecord>();

  get all(): LogRecord[] {
    return [...this.#records.values()];
  }

  get size(): number {
    return this.#records.size;
  }

  /** Whether there is a record of a log that is no longer in use. */
  get hasRetired(): boolean {
    return this.#records.size > this.#live.size;
  }

  apply(records: readonly LogRecord[]): void {
    for (const record of records) {
      const { log, group, use } = record;
      this.#records.set(log, record);
      if (use === 'aside') this.#aside.set(log, record);
      else this.#aside.delete(log);
      if (use === 'live') this.#live.set(group, record);
      else if (this.#live.get(group)?.log === log) this.#live.delete(group);
    }
  }

  /** Returns the record of a group's live log, or null if the group never had one or was removed. */
  find(group: GroupId): LogRecord | null {
    return this.#live.get(group) ?? null;
  }

  of(log: GroupId): LogRecord | null {
    return this.#records.get(log) ?? null;
  }

  /** Returns the records of a group's quarantined logs. */
  quarantinedOf(group: GroupId): LogRecord[] {
    return [...this.#aside.values()].filter((record) => record.group === group);
  }

  /** Drops the record of a log that is `cleared`. */
  forget(log: GroupId): void {
    this.#records.delete(log);
  }
}

/**
 * Returns a name for a new log of the group. It is never used twice, so that whatever a disk keeps or brings
 * back of a deleted log cannot be taken for part of a later one.
 */
export function newLogName(group: GroupId, random: Random): GroupId {
  const suffix = `.${Buffer.from(random.bytes(8)).toString('hex')}`;
  return `${group.slice(0, NAME_MAX - suffix.length)}${suffix}`;
}

/**
 * Parses the group registry's records (which log belongs to which group) from one of its log entries or
 * snapshots.
 */
export function parseRecords(bytes: Uint8Array): readonly LogRecord[] {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString());
}

/**
 * The opened group registry of a storage: the internal log that records which log belongs to which group. If
 * it is damaged, `records` holds the readable part.
 */
export interface OpenedRegistry {
  readonly records: LogRecords;
  readonly log: LogStorage;
  readonly snapshots: SnapshotStorage;
  readonly snapshot: SnapshotMeta | null;
  /** The index of the first entry of the group registry's log that is not included in a snapshot. */
  readonly first: Index;
}

export async function openRegistry(storage: StorageInstance): Promise<OpenedRegistry> {
  const snapshots = storage.snapshots(REGISTRY);
  const snapshot = await snapshots.latest();
  const log = await storage.openLog(REGISTRY, { snapshot });
  const records = new LogRecords();
  const { floor, lastIndex } = log.recovered;
  const first = Math.max(snapshot?.index ?? 0, floor.index) + 1;
  if (snapshot !== null) {
    records.apply(parseRecords(await snapshots.read(snapshot, { offset: 0, length: snapshot.size })));
  }
  for (let from = first; from <= lastIndex;) {
    const entries = await log.read({ from, to: lastIndex, bytesMax: sizes.sequentialReadBytes });
    for (const entry of entries) if (entry.kind === 'command') records.apply(parseRecords(entry.payload));
    from += entries.length;
  }
  return { records, log, snapshots, snapshot, first };
}
