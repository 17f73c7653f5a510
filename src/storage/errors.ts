import { keepNames, recognizeAcrossCopies } from '../platform/copies.ts';
import type { Configuration } from '../raft/membership/configuration.ts';

export type StorageRefusal =
  | 'in-use'
  | 'other-replica'
  | 'other-cluster'
  | 'other-format'
  | 'damaged'
  | 'not-writable'
  | 'wrong-options';

/**
 * Describes the loss of durable state that Raft's safety depends on: the replica's identity, its term and
 * vote, or the start of its log. The replica must not continue as the same server.
 */
export interface LostPromises {
  /**
   * A description, for an operator, of which durable state is lost: the replica's identity, its term and
   * vote, or the start of its log.
   */
  readonly what: string;
  /**
   * For each group, the latest cluster configuration that is still readable in the damaged storage, or null
   * if none is. Empty if not even the groups are known.
   */
  readonly configurations: readonly (Configuration | null)[];
}

/**
 * Thrown when a storage cannot be opened in its current state. Nothing was changed, and the message says what
 * to do.
 */
export class StorageRefused extends Error {
  readonly code = 'KONTIKI_STORAGE_REFUSED';
  readonly reason: StorageRefusal;
  /**
   * Describes the loss if the replica's identity, vote or compaction point is lost, and is null otherwise.
   * After such a loss, opening with `putAside` moves the data to quarantine and starts an empty storage with
   * a new incarnation id.
   */
  readonly lostPromises: LostPromises | null;
  constructor(
    reason: StorageRefusal,
    message: string,
    options?: { cause?: unknown; lostPromises?: LostPromises },
  ) {
    super(message, options);
    this.name = 'StorageRefused';
    this.reason = reason;
    this.lostPromises = options?.lostPromises ?? null;
  }
}

export type RecoveryRefusal =
  | 'wrong-options'
  | 'target-exists'
  | 'unreadable'
  | 'not-a-backup'
  | 'other-version'
  | 'damaged'
  | 'in-use'
  | 'other-cluster'
  | 'several-groups'
  | 'nothing-to-recover';

/**
 * Thrown when a cluster cannot be created from a backup or from surviving directories. Nothing was written,
 * and the message says what to do.
 */
export class RecoveryRefused extends Error {
  readonly code = 'KONTIKI_RECOVERY_REFUSED';
  readonly reason: RecoveryRefusal;
  constructor(reason: RecoveryRefusal, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'RecoveryRefused';
    this.reason = reason;
  }
}

export type InspectionRefusal = 'not-a-storage' | 'in-use' | 'other-format' | 'unreadable' | 'no-room';

/** Thrown when a directory cannot be inspected. Nothing was changed, and the message says what to do. */
export class InspectionRefused extends Error {
  readonly code = 'KONTIKI_INSPECTION_REFUSED';
  readonly reason: InspectionRefusal;
  constructor(reason: InspectionRefusal, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'InspectionRefused';
    this.reason = reason;
  }
}

/** A write, sync or read failed on an open storage. The instance is no longer usable and must be reopened. */
export class StorageFailed extends Error {
  readonly code = 'KONTIKI_STORAGE_FAILED';
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'StorageFailed';
  }
}

/**
 * The log no longer holds the requested entries, because they were compacted or truncated. The storage
 * remains usable.
 */
export class EntriesGone extends Error {
  readonly code = 'KONTIKI_ENTRIES_GONE';
  constructor(message: string) {
    super(message);
    this.name = 'EntriesGone';
  }
}

/** A stored snapshot is corrupt or truncated on disk. The rest of the storage remains usable. */
export class SnapshotDamaged extends StorageFailed {
  constructor(message: string) {
    super(message);
    this.name = 'SnapshotDamaged';
  }
}

/**
 * A snapshot does not have the expected size or digest and was discarded, or the requested snapshot is no
 * longer retained. The storage remains usable.
 */
export class SnapshotMismatch extends Error {
  readonly code = 'KONTIKI_SNAPSHOT_MISMATCH';
  constructor(message: string) {
    super(message);
    this.name = 'SnapshotMismatch';
  }
}

keepNames({
  StorageRefused,
  RecoveryRefused,
  InspectionRefused,
  StorageFailed,
  EntriesGone,
  SnapshotDamaged,
  SnapshotMismatch,
});

/** How many quarantined copies a replica keeps. If it is damaged again after that, it refuses to start. */
export const QUARANTINES_MAX = 10;

export const QUARANTINES_ADVICE =
  "`kontiki quarantine DIRECTORY` lists a stopped member's quarantined copies, and `--delete NAME` removes one.";

for (const type of [
  StorageRefused,
  RecoveryRefused,
  InspectionRefused,
  StorageFailed,
  EntriesGone,
  SnapshotMismatch,
])
  recognizeAcrossCopies(type);
