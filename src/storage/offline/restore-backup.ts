import type { BackupHeader } from '../backup-format.ts';
import { nodeStoragePlatform, type StoragePlatform } from '../disk/storage-platform.ts';
import { RecoveryRefused } from '../errors.ts';
import { type BackupSource, onlyGroupOf, type VerifiedBackup, withBackupGroups } from './backup-file.ts';
import {
  type FormerLockOptions,
  type InitialState,
  type NewCluster,
  type PrepareState,
  writeNewCluster,
} from './new-cluster.ts';
import { type NewMember, refuseBadMembers } from './new-members.ts';
import { buildStaged } from './staging.ts';

export interface RestoreOptions extends FormerLockOptions {
  /** The path of a file written by `node.backup()`. It is not modified. */
  readonly backup: string;
  /**
   * The folder in which one directory per member is created, named by member id. It must be empty or not
   * exist yet, and its parent must exist.
   */
  readonly out: string;
  /** The complete list of the new cluster's members. */
  readonly members: readonly NewMember[];
  /** The `backend` option with which the members will later call `fileStorage`. Default `files`. */
  readonly backend?: 'files' | 'level' | undefined;
  /** The `shards` option with which the members will later call `fileStorage`. Default 1, at most 64. */
  readonly shards?: number | undefined;
  /** Aborts the restore, leaving nothing behind. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The platform interfaces (clock, disk and so on). Defaults to the real ones; a simulation supplies its
   * own.
   */
  readonly platform?: StoragePlatform | undefined;
}

export interface RestoredCluster extends NewCluster {
  /** The header of the backup that was restored. */
  readonly backup: BackupHeader;
}

/** Carries out `restoreBackup`. It leaves the options for locks to `prepare`, which by default changes nothing. */
export function restorePrepared(
  options: RestoreOptions,
  prepare: PrepareState = async (state) => state,
): Promise<RestoredCluster> {
  const { disk } = options.platform ?? nodeStoragePlatform();
  return restoreSource(
    (use) => withBackupGroups(disk, options.backup, options.signal, use),
    options,
    prepare,
  );
}

/** Like `restorePrepared`, for a caller that opens `backup` itself. */
export async function restoreSource(
  source: BackupSource,
  options: RestoreOptions,
  prepare: PrepareState,
): Promise<RestoredCluster> {
  const { backup: path, out, members, backend = 'files', shards = 1, signal } = options;
  const platform = options.platform ?? nodeStoragePlatform();
  refuseBadMembers(members);
  refuseBadShards(shards);
  return source((file) => {
    const backup = onlyGroupOf(file, path);
    return buildStaged(platform.disk, out, async ({ result: folder }) => {
      const layout = { folder, members, backend, shards, platform };
      const cluster = await writeNewCluster(await prepare(restoredState(backup)), layout);
      signal?.throwIfAborted();
      return { value: { ...cluster, backup: backup.header }, publish: true };
    });
  });
}

export function refuseBadShards(shards: number): void {
  if (Number.isInteger(shards) && shards >= 1 && shards <= 64) return;
  throw new RecoveryRefused('wrong-options', `shards: found ${String(shards)}, expected 1 to 64`);
}

export function restoredState(backup: VerifiedBackup): InitialState {
  const { group, index, term, size, digest } = backup.header;
  const snapshot = { meta: { index, term, size, digest }, chunks: () => backup.content() };
  const { last = { term }, batches = noEntries } = backup.later ?? {};
  return { group, term: last.term + 1, snapshot, entries: batches };
}

async function* noEntries(): AsyncGenerator<never> {}
