import { BackupFailed } from '../../common/errors.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { backupDigest, encodeBackupHead, encodeBackupTrailer } from '../../storage/backup-format.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';

const CHUNK_BYTES = 1024 * 1024;
const ATTEMPTS_MAX = 5;

/** The parts of a node that a backup needs. */
export interface BackupSource {
  readonly group: GroupId;
  appliedIndex(): Index;
  /** Whether the state machine implements `snapshot()`. */
  readonly takesSnapshots: boolean;
  /**
   * Returns a snapshot that covers every applied entry, taking a new one if the latest does not. Resolves to
   * null if there is nothing to snapshot.
   */
  snapshot(): Promise<SnapshotMeta | null>;
  /**
   * Returns the cluster id and the snapshot storage, or null while the storage is being reopened.
   *
   * @throws Closed if the node is closed.
   */
  open(): { readonly clusterId: ClusterId | null; readonly snapshots: SnapshotStorage } | null;
}

/**
 * Streams a backup in chunks: a header that describes it, the content of a snapshot, and a checksum over
 * both. Each chunk is read on demand. The snapshot is pinned until the last chunk is read or the consumer
 * stops, so that a newer snapshot cannot delete it. If it cannot be read to the end, the stream fails without
 * the checksum.
 */
export async function* streamBackup(source: BackupSource): AsyncGenerator<Uint8Array> {
  const { meta, clusterId, snapshots, release } = await holdSnapshot(source);
  try {
    const digest = backupDigest();
    const head = encodeBackupHead({ ...meta, clusterId, group: source.group });
    digest.update(head);
    yield head;
    for (let offset = 0; offset < meta.size; ) {
      const chunk = await read(source, snapshots, meta, offset);
      digest.update(chunk);
      offset += chunk.length;
      yield chunk;
    }
    yield encodeBackupTrailer(digest);
  } finally {
    release();
  }
}

interface HeldSnapshot {
  readonly meta: SnapshotMeta;
  readonly clusterId: ClusterId;
  readonly snapshots: SnapshotStorage;
  readonly release: () => void;
}

/**
 * Takes a snapshot and pins it. No bytes have been streamed yet, so if the snapshot is replaced before it can
 * be pinned, this simply tries again.
 */
async function holdSnapshot(source: BackupSource): Promise<HeldSnapshot> {
  if (!source.takesSnapshots) {
    throw new BackupFailed('cannot take a backup: the state machine has no snapshot()');
  }
  const covered = source.appliedIndex();
  for (let attempt = 1; ; attempt += 1) {
    const meta = await source.snapshot().catch(rethrowAsError);
    if (meta === null) {
      throw new BackupFailed('no entry has been applied yet: wait until the cluster has a leader');
    }
    if (meta.index < covered) {
      throw new BackupFailed(
        `the state machine was rolled back from entry ${covered} to ${meta.index} during the backup; try again`,
      );
    }
    const open = source.open();
    if (open === null || open.clusterId === null) {
      throw new BackupFailed('the storage is being reopened; try again in a moment');
    }
    const { snapshots, clusterId } = open;
    try {
      return { meta, clusterId, snapshots, release: await snapshots.hold(meta) };
    } catch (error) {
      if (!(error instanceof SnapshotMismatch) || attempt === ATTEMPTS_MAX) throw readFailure(source, error);
    }
  }
}

/**
 * Rethrows the failure, wrapping it if it is not an Error. A stream would treat a thrown undefined or null as
 * a successful end.
 */
function rethrowAsError(cause: unknown): never {
  if (cause instanceof Error) throw cause;
  throw new BackupFailed(`the state machine could not take a snapshot: it failed with ${String(cause)}`, {
    cause,
  });
}

async function read(
  source: BackupSource,
  snapshots: SnapshotStorage,
  meta: SnapshotMeta,
  offset: number,
): Promise<Uint8Array> {
  let chunk: Uint8Array;
  try {
    chunk = await snapshots.read(meta, { offset, length: CHUNK_BYTES });
  } catch (error) {
    throw readFailure(source, error);
  }
  if (chunk.length > 0) return chunk;
  throw readFailure(source, new Error(`it ends at byte ${offset} of ${meta.size}`));
}

/**
 * Creates the error for a snapshot that cannot be read.
 *
 * @throws Closed if the node was closed, which is then the real cause.
 */
function readFailure(source: BackupSource, cause: unknown): BackupFailed {
  source.open();
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new BackupFailed(
    `the snapshot cannot be read: ${reason}. The output so far is not a valid backup; start again.`,
    {
      cause,
    },
  );
}
