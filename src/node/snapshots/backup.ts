import { BackupFailed } from '../../common/errors.ts';
import { sha256 } from '../../platform/bytes/digest.ts';
import { sizes } from '../../platform/sizes.ts';
import { isError, messageOf } from '../../platform/thrown-value.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { encodeBackupHead, encodeBackupTrailer } from '../../storage/backup-format.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { isDiskFull } from '../../storage/disk/refusals.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';
import type { Boot } from '../base/boot.ts';

const ATTEMPTS_MAX = 5;

interface BackedUpReplica {
  readonly boot: Boot | null;
  refuseWhenStopped(): void;
}

export interface BackupParts {
  readonly applier: { readonly appliedIndex: number };
  readonly replica: BackedUpReplica;
  readonly settings: { readonly group: GroupId };
}

type TakeSnapshot = () => Promise<SnapshotMeta | null>;

/**
 * Streams a backup in chunks: a header that describes it, the content of a snapshot, and a checksum over
 * both. Each chunk is read on demand. The snapshot is pinned until the last chunk is read or the consumer
 * stops, so that a newer snapshot cannot delete it. If it cannot be read to the end, the stream fails without
 * the checksum.
 *
 * @param takeSnapshot - `RaftNode.snapshot`, or null if the state machine has no `snapshot()`.
 */
export async function* streamBackup(
  parts: BackupParts,
  takeSnapshot: TakeSnapshot | null,
): AsyncGenerator<Uint8Array> {
  const { meta, clusterId, snapshots, release } = await pinSnapshot(parts, takeSnapshot);
  try {
    const digest = sha256();
    const head = encodeBackupHead({ ...meta, clusterId, group: parts.settings.group });
    digest.update(head);
    yield head;
    for (let offset = 0; offset < meta.size;) {
      const chunk = await read(parts.replica, snapshots, meta, offset);
      digest.update(chunk);
      offset += chunk.length;
      yield chunk;
    }
    yield encodeBackupTrailer(digest);
  } finally {
    release();
  }
}

export interface PinnedSnapshot {
  readonly meta: SnapshotMeta;
  readonly clusterId: ClusterId;
  readonly snapshots: SnapshotStorage;
  readonly release: () => void;
}

/**
 * Takes a snapshot and pins it. No bytes have been streamed yet, so if the snapshot is replaced before it can
 * be pinned, this simply tries again.
 */
export async function pinSnapshot(
  { applier, replica }: BackupParts,
  takeSnapshot: TakeSnapshot | null,
): Promise<PinnedSnapshot> {
  if (takeSnapshot === null) {
    throw new BackupFailed('cannot take a backup: the state machine has no snapshot()', {
      reason: 'no-snapshot-method',
    });
  }
  const covered = applier.appliedIndex;
  for (let attempt = 1; ; attempt += 1) {
    const meta = await takeSnapshot().catch(rethrowAsError);
    if (meta === null) {
      throw new BackupFailed('no entry has been applied yet: wait until the cluster has a leader', {
        reason: 'nothing-applied',
      });
    }
    if (meta.index < covered) {
      throw new BackupFailed(
        `the state machine was rolled back from entry ${covered} to ${meta.index} during the backup; try again`,
        { reason: 'storage-reopened' },
      );
    }
    replica.refuseWhenStopped();
    const { boot } = replica;
    const clusterId = boot?.core.state.clusterId ?? null;
    if (boot === null || clusterId === null) {
      throw new BackupFailed('the storage is being reopened; try again in a moment', {
        reason: 'storage-reopened',
      });
    }
    const { snapshots } = boot;
    try {
      return { meta, clusterId, snapshots, release: await snapshots.hold(meta) };
    } catch (error) {
      if (!(error instanceof SnapshotMismatch) || attempt === ATTEMPTS_MAX) throw readFailure(replica, error);
    }
  }
}

/**
 * Rethrows the failure, wrapping it if it is not an Error. A stream would treat a thrown undefined or null as
 * a successful end. A lack of room is wrapped too, because it has not failed the storage.
 */
function rethrowAsError(cause: unknown): never {
  if (isDiskFull(cause))
    throw new BackupFailed(`the disk has no room for the snapshot of a backup: ${messageOf(cause)}`, {
      reason: 'snapshot-failed',
      cause,
    });
  if (isError(cause)) throw cause;
  throw new BackupFailed(`the state machine could not take a snapshot: it failed with ${messageOf(cause)}`, {
    reason: 'snapshot-failed',
    cause,
  });
}

async function read(
  replica: BackedUpReplica,
  snapshots: SnapshotStorage,
  meta: SnapshotMeta,
  offset: number,
): Promise<Uint8Array> {
  let chunk: Uint8Array;
  try {
    chunk = await snapshots.read(meta, { offset, length: sizes.backupChunkBytes });
  } catch (error) {
    throw readFailure(replica, error);
  }
  if (chunk.length > 0) return chunk;
  throw readFailure(replica, new Error(`it ends at byte ${offset} of ${meta.size}`));
}

/**
 * Creates the error for a snapshot that cannot be read.
 *
 * @throws Closed if the node was closed, which is then the real cause.
 */
function readFailure(replica: BackedUpReplica, cause: unknown): BackupFailed {
  replica.refuseWhenStopped();
  return new BackupFailed(
    `the snapshot cannot be read: ${messageOf(cause)}. The output so far is not a valid backup; start again.`,
    { reason: 'unreadable', cause },
  );
}
