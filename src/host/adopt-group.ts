import { posix, resolve } from 'node:path';
import type { Disk } from '../platform/disk.ts';
import type { Random } from '../platform/random.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import { openDirectory, SEGMENT_BYTES } from '../storage/disk/file-storage.ts';
import type { FileStorageInstance } from '../storage/disk/file-storage-instance.ts';
import { noScrub } from '../storage/disk/log/scrub.ts';
import { type IdentityRecord, readIdentity } from '../storage/disk/metadata/identity-file.ts';
import { removeSnapshotFolder, removeSnapshotsAndMetadata } from '../storage/disk/own-files.ts';
import { nodeStoragePlatform, type StoragePlatform } from '../storage/disk/storage-platform.ts';
import { RecoveryRefused, StorageRefused } from '../storage/errors.ts';
import { type LogRecord, newLogName, REGISTRY } from '../storage/log-records.ts';
import { lastOf } from '../storage/offline/choose-survivor.ts';
import { contentsAmong, namesIn, removeFolder } from '../storage/offline/folder-tree.ts';
import { initialStateOf, writeInitialState } from '../storage/offline/new-cluster.ts';
import { withLocks } from '../storage/offline/recover-cluster.ts';
import { identityIn, type OpenedCopy, withCopy } from '../storage/offline/survivor.ts';
import { GroupRegistry } from './group-registry.ts';

/**
 * The new name of the source directory's identity file once its group has been moved into a host's directory.
 * The rename prevents a replica from being started on the source.
 */
const ADOPTED = 'adopted';

export interface AdoptOptions {
  /**
   * The source directory: a member's directory that `restoreBackup` or `recoverCluster` created, and on which
   * no replica has been started. It is deleted after the group has been moved, except for any files in it
   * that do not belong to the storage.
   */
  readonly made: string;
  /**
   * The destination: the storage directory of the `RaftHost` that has the same member id as the source. That
   * host must be stopped.
   */
  readonly into: string;
  /** Whether to replace the data that `into` already has for this group. Default false. */
  readonly replace?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * The interfaces to the disk and the rest of the operating system. By default the real ones are used; a
   * simulation supplies its own.
   */
  readonly platform?: StoragePlatform | undefined;
}

export interface AdoptedGroup {
  readonly group: GroupId;
  readonly id: NodeId;
  readonly clusterId: ClusterId;
  /** True if the destination host already had data for this group, and `adoptGroup` replaced that data. */
  readonly hasReplaced: boolean;
}

/**
 * Moves a restored or recovered group into a host's directory, leaving the host's other groups unchanged.
 *
 * The group's log is written under a name that was never used, and is first registered as unused. Once all of
 * it is durable, one more registry entry makes it the group's log. A crash therefore leaves the group as it
 * was, and the partial log is cleared when the host opens the directory. The member keeps the identity that
 * it was restored with: the registry records its incarnation, as for any replica whose incarnation differs
 * from the storage's.
 *
 * @throws RecoveryRefused: `wrong-options`, `target-exists`, `in-use`, `nothing-to-recover`, `damaged`,
 *   `unreadable`.
 * @throws The signal's reason, StorageFailed, or a disk error.
 */
export async function adoptGroup(options: AdoptOptions): Promise<AdoptedGroup> {
  const { replace = false, signal, platform = nodeStoragePlatform() } = options;
  // Normalize paths such as `dir/` and `.`. The scratch directory is named by appending a suffix to the
  // source path, and must end up next to the source, not inside it.
  const [made, into] = [normalize(options.made), normalize(options.into)];
  const before = await adoptedBefore(platform, made, into);
  if (before !== null) return before;
  const [member, hostIdentity] = [await knownIdentity(platform, made), await knownIdentity(platform, into)];
  refuseUnlessNew(made, member);
  if (member.id !== hostIdentity.id) {
    throw new RecoveryRefused(
      'wrong-options',
      `${made} is for member ${member.id}, but ${into} belongs to ${hostIdentity.id}`,
    );
  }
  const result = await withLocks(platform, [made], async () => {
    // The name contains the member's random incarnation. So if the scratch directory already exists, it is left
    // over from an earlier `adoptGroup` call that was killed, and is safe to delete.
    const scratch = `${made}.${member.incarnation}.partial`;
    await removeFolder(platform.disk, scratch);
    const adopted = await withCopy(made, member, { platform, scratch, signal, group: undefined }, (copy) => {
      refuseIfUsed(made, copy);
      return withHostStorage(into, hostIdentity, platform, (storage) =>
        adopt(copy, { storage, into, replace, signal, random: platform.random }),
      );
    });
    await emptySource(platform.disk, made);
    return adopted;
  });
  // Windows cannot delete the lock file while the lock is held.
  await removeSource(platform.disk, made);
  return result;
}

/** Makes a path absolute. One that starts at the root gets no Windows drive, which a simulated disk lacks. */
function normalize(path: string): string {
  return /^\/[^/][^\\]*$/.test(path) ? posix.resolve(path) : resolve(path);
}

/**
 * Empties the source directory after its group was moved, because a replica started on it would be a second
 * copy of the same server. The identity file is renamed first, so that the directory cannot be opened. It is
 * deleted last, so that a repeated `adoptGroup` call can recognize and finish an interrupted removal.
 */
async function emptySource(disk: Disk, made: string): Promise<void> {
  await disk.rename(`${made}/identity`, `${made}/${ADOPTED}`);
  await disk.syncDirectory(made);
  await removeLogs(disk, made);
}

async function removeSource(disk: Disk, made: string): Promise<void> {
  await removeLogs(disk, made);
  await removeFolder(disk, `${made}/lock`);
  await disk.syncDirectory(made);
  await disk.remove(`${made}/${ADOPTED}`);
  if (contentsAmong(await disk.list(made)).length === 0) await removeFolder(disk, made);
}

/** Deletes only the storage's own files, because nothing else in the directory was copied. */
async function removeLogs(disk: Disk, made: string): Promise<void> {
  for (const name of await disk.list(made)) {
    if (/^shard-\d+$/.test(name)) await removeFolder(disk, `${made}/${name}`);
    else if (name.startsWith('snapshots-')) await removeSnapshotFolder(disk, `${made}/${name}`);
  }
  await removeSnapshotsAndMetadata(disk, made);
}

/**
 * Finishes an earlier `adoptGroup` call that was killed while removing the source directory, and returns its
 * result. Returns null if there was no such call.
 */
async function adoptedBefore(
  platform: StoragePlatform,
  made: string,
  into: string,
): Promise<AdoptedGroup | null> {
  const names = await namesIn(platform.disk, made).catch(() => null);
  if (names?.includes(ADOPTED) !== true) return null;
  const found = await readIdentity(platform.disk, made, ADOPTED);
  if (found.kind !== 'found' || found.identity.clusterId === null) return null;
  const { id, incarnation, clusterId } = found.identity;
  const group = await withHostStorage(into, await knownIdentity(platform, into), platform, async (storage) =>
    (await GroupRegistry.open(storage)).groupOf(incarnation),
  );
  if (group === null) {
    throw new RecoveryRefused(
      'wrong-options',
      `${made} was already moved into a directory other than ${into}`,
    );
  }
  await removeSource(platform.disk, made);
  return { group, id, clusterId, hasReplaced: false };
}

async function adopt(
  copy: OpenedCopy,
  to: {
    readonly storage: FileStorageInstance;
    readonly into: string;
    readonly replace: boolean;
    readonly random: Random;
    readonly signal: AbortSignal | undefined;
  },
): Promise<AdoptedGroup> {
  const { storage, into, replace, signal, random } = to;
  const { held, identity } = copy;
  const { group, hardState, configuration } = held;
  const { id, incarnation, clusterId } = identity;
  if (clusterId === null)
    throw new RecoveryRefused('nothing-to-recover', 'the group does not belong to a cluster yet');
  const logs = storage.groups;
  if (!logs.includes(REGISTRY)) {
    // Without a group registry, the directory belongs to a standalone node. Such a node ignores the registry,
    // so it would continue with the group's old log and identity instead of the adopted ones.
    throw new RecoveryRefused(
      'wrong-options',
      `${into} is not a RaftHost directory. Start the replica on the restored directory, or open ${into} with a RaftHost first`,
    );
  }
  const registry = await GroupRegistry.open(storage);
  const hasUnregisteredLog = logs.includes(group) && !registry.isTaken(group);
  const unregistered: LogRecord = { group, log: group, use: 'live', incarnation: null, clusterId: null };
  const before = registry.find(group) ?? (hasUnregisteredLog ? unregistered : null);
  // The host already has this incarnation of the replica, so an earlier `adoptGroup` call moved the group but
  // was killed before it removed the source directory.
  if (before?.incarnation === incarnation) return { group, id, clusterId, hasReplaced: false };
  if (before !== null && !replace) {
    throw new RecoveryRefused(
      'target-exists',
      `${into} already holds group ${group}. Set the replace option to delete its data for that group and adopt this one`,
    );
  }
  const isFree = !registry.isTaken(group) && !hasUnregisteredLog && registry.claimName(group);
  const log = isFree ? group : newLogName(group, random);
  const record: LogRecord = { group, log, use: 'live', incarnation, clusterId };
  await registry.append([{ ...record, use: 'gone' }]);
  const beginning = initialStateOf(copy, { term: hardState.term, signal });
  await writeInitialState(storage, { ...beginning, group: log }, { clusterId, configuration });
  await registry.append(before === null ? [record] : [{ ...before, use: 'gone' }, record]);
  return { group, id, clusterId, hasReplaced: before !== null };
}

async function withHostStorage<T>(
  directory: string,
  { id, backend, shards }: IdentityRecord,
  platform: StoragePlatform,
  use: (storage: FileStorageInstance) => Promise<T>,
): Promise<T> {
  const layout = { directory, backend, shards, segmentBytes: SEGMENT_BYTES, platform } as const;
  const settings = { ...layout, codec: 'none', scrub: noScrub, reserveBytes: 0 } as const;
  try {
    const storage = await openDirectory(settings, { id, isShared: true });
    try {
      return await use(storage);
    } finally {
      await storage.close();
    }
  } catch (error) {
    if (!(error instanceof StorageRefused)) throw error;
    const reason = error.reason === 'in-use' ? 'in-use' : 'damaged';
    throw new RecoveryRefused(reason, error.message, { cause: error });
  }
}

async function knownIdentity(platform: StoragePlatform, directory: string): Promise<IdentityRecord> {
  const found = await identityIn(platform, directory);
  if (found.kind === 'found') return found.identity;
  throw new RecoveryRefused('damaged', `${directory}: its identity file is damaged`);
}

/**
 * Checks that the directory has been opened only once, when it was created.
 *
 * @throws RecoveryRefused
 */
function refuseUnlessNew(directory: string, { boot }: IdentityRecord): void {
  if (boot === 1) return;
  throw new RecoveryRefused(
    'wrong-options',
    `${directory} has been opened since it was created, so a replica may have voted with it. Restore or recover the group again.`,
  );
}

/**
 * Refuses the directory of a replica that has run once, which has boot number 1 too. Adopting it would delete
 * the replica's vote and its other logs. A restored or recovered member has no vote, and its term is later than
 * that of its last entry (see `writeNewCluster`).
 *
 * @throws RecoveryRefused
 */
function refuseIfUsed(directory: string, { held }: OpenedCopy): void {
  const { term, votedFor } = held.hardState;
  if (votedFor === null && term > lastOf(held.log).term) return;
  throw new RecoveryRefused(
    'wrong-options',
    `a replica has run on ${directory}, so it was left unchanged. The source must be a member's directory that a restore or a recovery has just created.`,
  );
}
