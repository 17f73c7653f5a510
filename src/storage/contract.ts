import type { HistogramValue } from '../metrics/histogram.ts';
import type { HardState, LogFloor } from '../raft/effect.ts';
import type { ClusterId, GroupId, Incarnation, NodeId, RequestId } from '../raft/identity.ts';
import type { ConfigurationEntry, Entry, Index, Term, TermRun } from '../raft/log/entry.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import type { Configuration } from '../raft/membership/configuration.ts';
import type { StorageFailed } from './errors.ts';

export type { LogFloor } from '../raft/effect.ts';
export type { SnapshotMeta } from '../raft/log/snapshot.ts';

/**
 * The storage that is passed to `RaftNode.open`. It opens (and reopens) one directory or an equivalent data
 * store. Each open returns a new instance and increments the boot number, a durable count of the opens.
 */
export interface Storage {
  /**
   * @throws StorageRefused if the stored data cannot be opened: it belongs to another replica or cluster, is
   *   in use, has a newer format, or is damaged. `reason` says which. An id or a group that `refuseBadName` rejects is refused too.
   */
  open(request: StorageOpenRequest): Promise<StorageInstance>;
}

export interface StorageOpenRequest {
  readonly id: NodeId;
  /** If set, a storage that belongs to a different cluster is refused. */
  readonly clusterId?: ClusterId;
  /**
   * Requests a wipe, by naming an incarnation (the id that a storage gets when it is created) that the
   * cluster no longer accepts as a member because its disk was copied or rolled back. If the storage has this
   * incarnation, it is wiped and gets a new incarnation with boot number 1. A storage with any other
   * incarnation is left unchanged.
   */
  readonly forget?: Incarnation;
  /**
   * Turns the wipe that `forget` requests into a quarantine, and gives its reason. The new identity then has `putAside`, and
   * keeps the cluster id. A storage that cannot keep its old data ignores this option.
   */
  readonly quarantineReason?: string;
  /**
   * Receives the storage's free space: after opening, and then each time the storage measures it, until it is
   * closed. A storage with unlimited or unknown capacity never calls this.
   */
  readonly onSpace?: (space: StorageSpace) => void;
  /**
   * Enables quarantine. If opening would be refused because the storage has lost its identity, vote or
   * compaction point (see `LostPromises`), its data is instead moved away and kept, and it starts empty with
   * a new incarnation id. In all other cases this option has no effect.
   */
  readonly putAside?: true;
  /**
   * Set when the instance serves the replicas of several groups. Damage to one log is then reported by that
   * log's `openLog` and affects only that log; the others keep working. A storage that ignores this option
   * refuses or fails as a whole.
   */
  readonly isShared?: true;
  /**
   * Returns the `coveredIndex` for `SnapshotStorage.latest`, given the cluster that the storage belongs to. Only a
   * storage that calls `latest` while it opens has a use for it, and must hold its lock by then.
   */
  readonly coveredIndex?: (cluster: ClusterId | null) => Promise<Index>;
}

/** One measurement of the free disk space available to a storage. */
export interface StorageSpace {
  readonly directory: string;
  readonly freeBytes: number;
  /** The amount of disk space that should stay free, in bytes. Below it, the disk counts as nearly full. */
  readonly reserveBytes: number;
  /**
   * The free space at which `nearlyFull` becomes false again. After free space has dropped below
   * `reserveBytes`, no new entries should be written until it is back at this value.
   */
  readonly enoughBytes: number;
  readonly nearlyFull: boolean;
}

/** An open storage. One instance can hold the logs and snapshots of many groups. */
export interface StorageInstance {
  readonly identity: StorageIdentity;
  /**
   * The Raft groups for which the storage holds any data. A node checks this before it wipes the storage
   * (`forget`), and does not wipe one that also holds other groups. If absent, the storage is assumed to hold
   * no other groups.
   */
  readonly groups?: readonly GroupId[] | undefined;
  /**
   * Durably records which cluster the storage belongs to. The id is set only once in a storage's lifetime,
   * while the storage is empty. A repeated call changes nothing, and one with another id rejects.
   */
  adoptCluster(clusterId: ClusterId): Promise<void>;
  /**
   * Opens the log of one group; a new log is empty. Call it at most once per group and instance, unless
   * `closeLog` was called in between.
   */
  openLog(group: GroupId, options?: OpenLogOptions): Promise<LogStorage>;
  /**
   * Releases a group's log that is no longer in use. Once its pending writes have settled, `openLog` can open
   * it again, which counts as a restart: `identity.boot` must then be higher than it was when the log was
   * closed. If this method is absent, each log can be opened only once per instance.
   */
  closeLog?(group: GroupId): Promise<void>;
  /**
   * Closes a log and deletes it, with its hard state and snapshots, even if it is damaged or does not exist.
   * Without this method, a `RaftHost` empties the log of a removed group but cannot get rid of it.
   *
   * The promise resolves once the bulk of the data is deleted. The rest may have to wait, for example for
   * files that other logs share. `onErased` is called when nothing of the log remains and no crash can bring
   * any of it back; for a log that was never written, that is before the promise resolves. Until then the log
   * must not be opened, and `groups` must still list it after a restart, so that the caller can repeat the call.
   * A log that was never written may be opened again even if the call failed.
   */
  deleteLog?(group: GroupId, onErased: () => void): Promise<void>;
  snapshots(group: GroupId): SnapshotStorage;
  stats(): StorageStats;
  /**
   * Resolves when the instance fails in background work that no caller awaits, such as a periodic check for
   * corruption (scrub). It may also resolve when a write fails. It never resolves for a storage that does no
   * background work.
   */
  readonly failed: Promise<StorageFailed>;
  /**
   * Finishes pending operations, syncs the record of how far each log is durable (the durability watermark),
   * and releases the directory. Idempotent. It may never resolve if the disk hangs; a node stops waiting for
   * it after 10 s. A snapshot whose chunks are still arriving is abandoned. Its write, later writes and later
   * calls of `latest` reject with StorageFailed.
   */
  close(): Promise<void>;
}

export interface OpenLogOptions {
  /**
   * The group's latest snapshot, or null if there is none. The storage uses it to detect a lost snapshot: if
   * the log was compacted beyond this snapshot, the entries between it and the compaction point are missing
   * (docs/internals/decisions/0010). The log then starts after the snapshot and reports damage. If omitted, this check
   * is skipped.
   */
  readonly snapshot?: SnapshotMeta | null;
  /**
   * Set if the caller knows that no vote was ever cast with this log. Normally, a stored hard state that is
   * too damaged to tell which group it belongs to might be this log's lost vote. With this option the storage
   * rules that out, and opens the log normally. Default false.
   */
  readonly isNew?: boolean;
}

export interface StorageIdentity {
  readonly id: NodeId;
  /** Sixteen random hexadecimal digits, in lower case. */
  readonly incarnation: Incarnation;
  /** It is 1 at the first open of an incarnation, and grows by one with each later open. */
  readonly boot: number;
  /** The id of the cluster that the storage belongs to, or null until `adoptCluster` is called. */
  readonly clusterId: ClusterId | null;
  /**
   * Present, permanently, if this storage was started empty after a damaged one in the same place was moved
   * aside (quarantined). Says where the old data is and what was lost.
   */
  readonly putAside?: Quarantine;
}

/**
 * Describes a quarantined storage: one that was moved away because its identity, vote or compaction point was
 * lost, or because it was rolled back or replaced.
 */
export interface Quarantine {
  /** The directory that keeps all the quarantined data. */
  readonly directory: string;
  /** Tells an operator why the storage could not be used. */
  readonly why: string;
}

/**
 * The state of a log when it was opened. For a damaged log, it describes the part before the first missing
 * entry.
 */
export interface RecoveredLog {
  readonly hardState: HardState;
  readonly floor: LogFloor;
  /** The index of the last entry, or `floor.index` if there are no entries. */
  readonly lastIndex: Index;
  /** The terms of the entries after the floor (compaction point), run-length encoded. */
  readonly runs: readonly TermRun[];
  /** Every configuration entry after the floor (compaction point), in order. */
  readonly configurations: readonly ConfigurationEntry[];
  /** The detected damage, or null if the log appears intact. */
  readonly damage: LogDamage | null;
  /**
   * Entries that the disk lost but that are no longer needed, because a snapshot includes them and the log
   * now starts after that snapshot. Absent if there are none.
   */
  readonly covered?: CoveredDamage;
  /**
   * A position that was passed to this log's `saveCommitted`: the latest one after a clean close, and
   * possibly an earlier one after a crash. Absent if none is known. It is returned as it was saved, even if
   * the entry has since been compacted or lost to damage.
   */
  readonly committed?: LogPosition;
}

/** Log entries that the disk lost, but that are no longer needed because a snapshot includes them. */
export interface CoveredDamage {
  /** The missing ranges in index order; `from` and `to` are both inclusive. */
  readonly holes: readonly { readonly from: Index; readonly to: Index }[];
  /** A description of the lost entries for an operator, naming the storage shard and the log indexes. */
  readonly report: string;
}

/** Describes entries that are missing from a log and may have been acknowledged (docs/internals/decisions/0010). */
export interface LogDamage {
  /**
   * The holes: ranges of entries missing from the middle of the log, in order. The first starts right after
   * the recovered log's `lastIndex`. Entries between and after the holes are still stored and readable, until
   * a write starts at or before them. Empty if the end of the log is missing.
   */
  readonly holes: readonly LogHole[];
  /**
   * The index and term of the damaged log's last entry, even if that entry itself was lost. null if it is
   * unknown where the log ended.
   */
  readonly end: LogPosition | null;
  /**
   * A description of the damage for an operator, naming the storage shard, the blocks and the log indexes.
   */
  readonly report: string;
  /**
   * The latest cluster configuration that is still known. Present only if the snapshot that precedes the log
   * is lost. The replica requests the missing entries from the members listed here, since the readable part
   * of the log may no longer contain any configuration.
   */
  readonly configuration?: Configuration;
}

export interface LogPosition {
  readonly index: Index;
  readonly term: Term;
}

/** A range of missing log entries, `from` .. `to` inclusive. */
export interface LogHole {
  readonly from: Index;
  readonly to: Index;
  /**
   * Identifies the missing entries, so that another replica can supply them: the index and term of the last
   * missing entry, or of the entry right after it. Any replica that has an entry with this index and term
   * also has exactly the missing entries (Log Matching, paper 5.3).
   */
  readonly anchor: LogPosition;
}

/**
 * The log of one group. Writes are ordered, and durable when they resolve. Several may be in flight, and they
 * resolve in call order.
 *
 * If a crash interrupts a write, recovery may find only its hard state, or everything except its floor
 * (compaction point). Its truncation and its entries are applied together or not at all.
 *
 * When a write fails, it is unknown what reached the disk, so the whole instance is poisoned: every pending
 * and later write of every group rejects with StorageFailed, and nothing is retried. To continue, open a new
 * instance.
 */
export interface LogStorage {
  readonly recovered: RecoveredLog;
  /**
   * Resolves when this log fails while the other logs of a shared instance keep working. If absent, logs only
   * fail together with the instance.
   */
  readonly failed?: Promise<StorageFailed>;
  write(request: WriteRequest): Promise<void>;
  /**
   * Saves the position of an entry that is both committed and durable, for `recovered.committed`. A restarted
   * replica replays its log to that position before it answers local reads. Without this method, it replays
   * nothing until it hears from a leader.
   *
   * The method is called as often as `write`, with increasing indexes, so it should only note the position in
   * memory. Store the position with the next write, or soon if none follows, and on close. It needs no sync:
   * losing it is safe, and must never make the storage count as damaged. It must be erased with the log.
   * A call after the instance has failed or closed must not throw, and may be ignored.
   */
  saveCommitted?(position: LogPosition): void;
  /**
   * Sets the function to call whenever this log takes too much memory. The replica then takes a snapshot, whatever its
   * policy says, if that lets it compact the log.
   */
  onTooLong?(listener: () => void): void;
  /**
   * Reads the durable entries `from` .. `to` inclusive. Returns at least one entry, and stops at `bytesMax`
   * (measured with `entryBytes`). Rejects with EntriesGone if `from` was compacted or truncated away, which
   * does not fail the storage. Rejects with StorageFailed if the entries are unreadable or damaged.
   */
  read(range: { from: Index; to: Index; bytesMax: number }): Promise<Entry[]>;
  /**
   * Returns the term of a durable entry or of the compaction point, or null if the log does not hold that
   * index. In a damaged log it also works for the stored entries that follow a missing range.
   */
  termAt(index: Index): Term | null;
  /**
   * Restores entries of a hole (a range lost from the middle of the log), working backwards from its end:
   * `entries` must be consecutive and end with the hole's last missing entry. The repair is ordered with
   * writes, and durable when it resolves.
   *
   * @returns the state of the log afterwards. `damage` lists the remaining holes, or is null once the last
   *   hole is filled. Returns null if the log has no such hole, for example because a write has since started
   *   at or before it.
   */
  repair(entries: readonly Entry[]): Promise<RecoveredLog | null>;
}

/**
 * One write to a group's log, as requested by the Raft core: any of a hard state, a truncation, new entries
 * and a new compaction point (`floor`).
 */
export interface WriteRequest {
  readonly writeId: RequestId;
  readonly hardState?: HardState;
  readonly cutFrom?: Index;
  readonly entries: readonly Entry[];
  readonly floor?: LogFloor;
}

/**
 * The snapshots of one group. A snapshot is streamed to a temporary file, checksummed, synced and renamed,
 * and then the directory is synced. `latest` returns only complete, verified snapshots.
 *
 * The storage retains the newest snapshot, the oldest one at or above the durable floor (compaction point),
 * the one read most recently unless the floor has passed it, and any that are held. A read of a held snapshot does not
 * count, so that a backup displaces no transfer. It deletes the others once a newer one is durable and
 * verified. `fileStorage` retains the second and third kind only while its disk has ample room for them.
 */
export interface SnapshotStorage {
  /**
   * Returns the newest snapshot. The log may end before it or have a different term at its index, if a crash
   * happened before the matching compaction point was written.
   *
   * @param options.coveredIndex - The caller already has the state up to this index, so a snapshot that is not
   *   beyond it may be returned unverified. `read` must then verify all of it before it returns any content. A
   *   storage may ignore this option.
   */
  latest(options?: { readonly coveredIndex: Index }): Promise<SnapshotMeta | null>;
  /**
   * Reads a byte range of a snapshot, clamped to the end of its content. Concurrent reads are allowed. Rejects with
   * RangeError unless the offset and the length are non-negative integers.
   *
   * Rejects with SnapshotMismatch if that exact snapshot is no longer retained, which does not fail the
   * storage: a durable compaction point above it or a newer snapshot may have removed it, or one with the
   * same index and term may have replaced it. Rejects with StorageFailed if the read fails, and with
   * SnapshotDamaged if the storage detects corruption in the range.
   */
  read(meta: SnapshotMeta, range: { offset: number; length: number }): Promise<Uint8Array>;
  /**
   * Protects that exact snapshot from deletion, regardless of newer snapshots and compactions, until the
   * returned function is called. That function is idempotent. Rejects with SnapshotMismatch if the snapshot
   * is no longer retained.
   */
  hold(meta: SnapshotMeta): Promise<() => void>;
  /**
   * Writes a snapshot from chunks; it is durable and verified when the promise resolves. Each chunk is
   * requested only after the previous one is written.
   *
   * If `expected` is given and the size or digest differs, the write rejects with SnapshotMismatch and the
   * snapshot never becomes visible; this does not fail the storage. No chunk is requested beyond that size. If `chunks` throws, the write rejects
   * with that error and leaves nothing behind.
   */
  write(
    at: Pick<SnapshotMeta, 'index' | 'term' | 'configuration'>,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    expected?: Pick<SnapshotMeta, 'size' | 'digest'>,
  ): Promise<SnapshotMeta>;
}

/** The counters of one storage instance since it was opened. They remain readable after it is closed. */
export interface StorageStats {
  /** The calls of `write` that have become durable. */
  readonly writes: number;
  readonly blocks: number;
  readonly syncs: number;
  /** The total size of the log blocks (batches of encoded entries) written to disk, after compression. */
  readonly bytesWritten: number;
  /**
   * The size that the log blocks written to disk would have without compression. The compression ratio is
   * `rawBytes / bytesWritten`.
   */
  readonly rawBytes: number;
  /** The number of writes that were submitted but are not durable yet. On a synchronous medium, it is always 0. */
  readonly pendingWrites: number;
  /**
   * A histogram of how long it took to append to the log and sync it, with one sample for each sync counted
   * in `syncs`.
   */
  readonly syncLatency: HistogramValue;
}
