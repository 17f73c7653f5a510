import type { Incarnation } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { SnapshotStorage } from '../../contract.ts';
import type { StorageFailed } from '../../errors.ts';
import { seedOf } from '../metadata/identity-file.ts';
import { nodeStoragePlatform, type StoragePlatform } from '../storage-platform.ts';
import { SnapshotFiles } from './snapshot-files.ts';

export interface FileSnapshotsOptions {
  /** The directory for the snapshots of one group. It is created if it is missing. */
  readonly directory: string;
  /**
   * The incarnation (the unique id given at creation) of the storage that owns the snapshots. Snapshot files
   * written under another incarnation are ignored.
   */
  readonly incarnation: Incarnation;
  /** Returns the error to reject with once the storage has failed or is closed, and null until then. */
  readonly failure: () => StorageFailed | null;
  /** The disk interface to use. Defaults to the real file system. */
  readonly platform?: Pick<StoragePlatform, 'disk'> | undefined;
}

/** The snapshots of one group, stored as files. */
export interface FileSnapshots extends SnapshotStorage {
  /**
   * Deletes snapshots below the compaction point `floorIndex`. Call it when a new compaction point is
   * durable, and with the stored one when the log is opened.
   */
  dropBelow(floorIndex: Index): Promise<void>;
  /**
   * Resolves when no disk operation is in flight. Await it when closing the storage, after the `failure`
   * option has started returning an error, so that no new operation can start.
   */
  idle(): Promise<void>;
}

/**
 * Creates the snapshot store that `fileStorage` uses, for a custom storage that only implements its own log.
 */
export function fileSnapshots(options: FileSnapshotsOptions): FileSnapshots {
  const { directory, incarnation, failure } = options;
  const { disk } = options.platform ?? nodeStoragePlatform();
  return new SnapshotFiles(disk, { directory, seed: seedOf(incarnation), failure });
}
