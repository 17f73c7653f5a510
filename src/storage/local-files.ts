// What a storage in a local directory offers beyond the contract. It is not public: only `fileStorage` has it.
import type { GroupId } from '../raft/identity.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import type { SnapshotStorage, StorageInstance } from './contract.ts';

export interface LocalFiles {
  /** Checks whether the storage's files still exist. A loss is permanent, and fails the storage. Never rejects. */
  findLoss(): Promise<DirectoryLoss | null>;
  /** Measures the free space of the disk now, and resolves once `onSpace` has got the result. Never rejects. */
  measureSpace(): Promise<void>;
  /** Lists the data that the storage has quarantined. */
  quarantined(): Promise<readonly QuarantinedCopy[]>;
  /** Returns the size of a log that is not in use, with its snapshots. */
  bytesOfLog(log: GroupId): Promise<number>;
  /** Prepares the quarantine of a log, so that it can be deleted on a full disk, and so that this frees its space. */
  setApart(log: GroupId): Promise<void>;
  /** Frees the space of a deleted log now, except in the files that other logs need. */
  reclaim(log: GroupId): Promise<void>;
  /** Keeps or releases the space that the deletion of a quarantined log needs. Never rejects. */
  holdSpareSpace(isNeeded: boolean): Promise<void>;
}

/** The files of an open storage were deleted, moved or replaced, or the database that lists a host's groups is damaged. */
export interface DirectoryLoss {
  readonly directory: string;
  /** Names a file that is gone. */
  readonly what: string;
  /** If the directory could pass for a new one, marks it as lost, so that a restart bootstraps no cluster. Never rejects. */
  mark(): Promise<void>;
  /**
   * Makes the next opening quarantine whatever is left. Resolves once no replica of the storage may be a last copy.
   *
   * @param wasMember - If false, the replica needs no quarantine, which would keep it out of its cluster's bootstrap.
   * @returns The folder of the quarantine, or null if there is none.
   */
  abandon(wasMember: boolean): Promise<string | null>;
}

/** Data that Kontiki no longer uses, and keeps until an operator deletes it. */
export interface QuarantinedCopy {
  /** A folder, or a log in a host's storage. */
  readonly place: string;
  readonly bytes: number;
}

/** One group's share of the storage's disk. */
export interface GroupSpace {
  /** The size of the group's snapshots, including older and unfinished ones. */
  readonly snapshotBytes: number;
  /** The size of those that cannot make way for anything: the latest one, those that are being read, and spares that will stay. */
  readonly neededSnapshotBytes: number;
  /** The node sets this function. The snapshots that it returns are retained, unless they are below the compaction point. */
  snapshotsInUse: () => readonly SnapshotMeta[];
  /** Free space that the group's state machine is about to need. The storage does not count it as free. */
  keptFreeBytes: number;
}

export function groupSpaceOf(snapshots: SnapshotStorage): GroupSpace | undefined {
  return (snapshots as { readonly groupSpace?: GroupSpace }).groupSpace;
}

export function localFilesOf(instance: StorageInstance): LocalFiles | undefined {
  return (instance as { readonly localFiles?: LocalFiles }).localFiles;
}
