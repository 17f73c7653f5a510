import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import type { HardState, MissingEntries } from '../../raft/effect.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { type Configuration, emptyConfiguration } from '../../raft/membership/configuration.ts';
import { reconcile } from '../../raft/start.ts';
import type { LogStorage, SnapshotStorage } from '../contract.ts';
import { offlineSettings, openDirectory } from '../disk/file-storage.ts';
import type { FileStorageInstance } from '../disk/file-storage-instance.ts';
import { type FoundIdentity, type IdentityRecord, readIdentity } from '../disk/metadata/identity-file.ts';
import { damagedLogError } from '../disk/refusals.ts';
import type { StoragePlatform } from '../disk/storage-platform.ts';
import { RecoveryRefused, StorageFailed, StorageRefused } from '../errors.ts';
import { type LogRecord, LogRecords, openRegistry, REGISTRY } from '../log-records.ts';
import type { HeldLog } from './choose-survivor.ts';
import { copyFolder, namesIn, removeFolder, UnreadableFile } from './folder-tree.ts';
import { liveGroups } from './hosted-groups.ts';

/**
 * The directory of a replica that survived the loss of its cluster's quorum, and its data for the group being
 * recovered.
 */
export interface Survivor {
  readonly directory: string;
  /**
   * The surviving replica's identity, or null if its identity file is unreadable. If the directory holds
   * several groups, this is the replica's identity in the group being recovered.
   */
  readonly identity: Omit<IdentityRecord, 'format'> | null;
  /**
   * The surviving replica's data from which a cluster can be recovered, or null if none is usable, in which
   * case `damage` says why.
   */
  readonly held: Held | null;
  /**
   * A description of the damage, or null if there is none. A survivor that lost only its term and vote still
   * has its log: it can seed a new cluster, but can no longer be a member of the old one.
   */
  readonly damage: string | null;
}

/** The data of one surviving replica from which a cluster can be recovered. */
export interface Held {
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly log: HeldLog;
  readonly snapshot: SnapshotMeta | null;
  /** The latest configuration in the surviving replica's log, committed or not. */
  readonly configuration: Configuration;
}

/** A surviving replica's log and snapshots, opened from a temporary copy of its directory. */
export interface OpenedCopy {
  readonly held: Held;
  readonly log: LogStorage;
  readonly snapshots: SnapshotStorage;
  /** Describes how the surviving replica's term and vote were lost, or null if they are intact. */
  readonly lost: string | null;
  /**
   * The surviving replica's identity. In a directory shared by several groups, the group being recovered may
   * have its own cluster id and incarnation, which then replace those of the storage.
   */
  readonly identity: IdentityRecord;
}

/** The options for copying and opening a surviving replica's directory. */
export interface CopyOptions {
  readonly platform: StoragePlatform;
  readonly scratch: string;
  readonly signal: AbortSignal | undefined;
  /** The group to open, or undefined if the directory should hold only one. */
  readonly group: GroupId | undefined;
  /** The quarantined logs to read in place of their groups' current ones, in each directory that has them. */
  readonly quarantined?: readonly GroupId[] | undefined;
}

/**
 * Matches the folders that are left out when a surviving replica's directory is copied: the lock and any
 * quarantined data, which are not part of the replica's current state.
 */
const NOT_COPIED = /^(lock|damaged-\d+)$/;

/**
 * Reads a directory's identity without modifying anything.
 *
 * @throws RecoveryRefused if the directory is unreadable or has no identity file.
 */
export async function identityIn(platform: StoragePlatform, directory: string): Promise<FoundIdentity> {
  let found: FoundIdentity;
  try {
    const names = await namesIn(platform.disk, directory);
    found = names?.includes('identity') ? await readIdentity(platform.disk, directory) : { kind: 'none' };
  } catch (cause) {
    throw new RecoveryRefused('unreadable', `${directory}: ${messageOf(cause)}`, { cause });
  }
  if (found.kind !== 'none') return found;
  throw new RecoveryRefused(
    'nothing-to-recover',
    `${directory} is not a replica's directory: it does not exist, or has no identity file`,
  );
}

/**
 * Opens a temporary copy of a surviving replica's directory, and deletes it afterwards. A copy is needed
 * because opening a storage rewrites its identity file, and the original must not change.
 *
 * @throws StorageRefused (`damaged`, `other-format`) if the copy cannot be opened; UnreadableFile;
 *   RecoveryRefused (`several-groups`, `nothing-to-recover`).
 */
export async function withCopy<T>(
  directory: string,
  identity: IdentityRecord,
  options: CopyOptions,
  use: (copy: OpenedCopy) => Promise<T>,
): Promise<T> {
  const { scratch } = options;
  return withOpenedCopy(directory, identity, options, async (instance) => {
    const { group, log: name, record } = await wantedGroup(directory, instance, options);
    const log = await instance.openLog(name);
    const { damage, hardState } = log.recovered;
    if (damage !== null) throw damagedLogError(scratch, damage.report);
    if (hardState.missing !== undefined)
      throw damagedLogError(scratch, describeMissingEntries(hardState.missing));
    const snapshots = instance.snapshots(name);
    const held = recoverableStateOf(group, log.recovered, await snapshots.latest());
    const groupIdentity = {
      ...identity,
      clusterId: record?.clusterId ?? identity.clusterId,
      incarnation: record?.incarnation ?? identity.incarnation,
    };
    const lost = instance.lostHardStateOf(name);
    return await use({ held, log, snapshots, lost, identity: groupIdentity });
  });
}

/**
 * Lists the groups in a survivor's directory, each with whether its replica has joined a cluster. Returns null if the
 * directory cannot be opened, which `inspect` explains.
 */
export async function joinedGroupsIn(
  directory: string,
  options: Omit<CopyOptions, 'group'>,
): Promise<Map<GroupId, boolean> | null> {
  const found = await identityIn(options.platform, directory);
  if (found.kind !== 'found') return null;
  return withOpenedCopy(directory, found.identity, options, async (instance) => {
    const logs = instance.groups;
    const records = await recordsOf(instance, options);
    // A group whose log is missing or was removed must not be left out without a word.
    const groups = new Map(
      records.all.filter(({ clusterId }) => clusterId !== null).map(({ group }) => [group, false]),
    );
    for (const [group, log] of liveGroups(logs, records)) {
      const record = records.of(log);
      const hasJoined =
        record === null ? (await instance.openLog(log)).recovered.lastIndex > 0 : record.clusterId !== null;
      if (hasJoined || record !== null) groups.set(group, hasJoined);
    }
    return groups;
  }).catch((error: unknown) => {
    if (error instanceof StorageRefused || isDamage(error)) return null;
    throw error;
  });
}

/** Returns the registry's records, with the requested quarantined logs in the places of their successors. */
async function recordsOf(
  instance: FileStorageInstance,
  { quarantined = [] }: Pick<CopyOptions, 'quarantined'>,
): Promise<LogRecords> {
  const records = instance.groups.includes(REGISTRY)
    ? (await openRegistry(instance)).records
    : new LogRecords();
  for (const record of records.all.filter(({ log, use }) => use === 'aside' && quarantined.includes(log))) {
    const successor = records.find(record.group);
    if (successor !== null) records.apply([{ ...successor, use: 'gone' }]);
    records.apply([{ ...record, use: 'live' }]);
  }
  return records;
}

async function withOpenedCopy<T>(
  directory: string,
  identity: IdentityRecord,
  options: Omit<CopyOptions, 'group'>,
  use: (instance: FileStorageInstance) => Promise<T>,
): Promise<T> {
  const { platform, scratch, signal } = options;
  try {
    await copyFolder(platform.disk, { from: directory, to: scratch }, { exclude: NOT_COPIED, signal });
    const { id, backend, shards } = identity;
    const settings = {
      ...offlineSettings,
      directory: scratch,
      backend,
      shards,
      platform,
      logOnly: true,
    } as const;
    // With `isShared`, damage to another group's log does not prevent opening the storage.
    const instance = await openDirectory(settings, { id, isShared: true });
    try {
      return await use(instance);
    } finally {
      await instance.close();
    }
  } finally {
    await removeFolder(platform.disk, scratch);
  }
}

/**
 * Inspects one surviving replica's directory. A storage on which a replica would refuse to start is reported
 * as damaged.
 */
export async function inspect(
  directory: string,
  found: FoundIdentity,
  options: CopyOptions,
): Promise<Survivor> {
  if (found.kind !== 'found') {
    return { directory, identity: null, held: null, damage: `${directory}: its identity file is damaged` };
  }
  const { format: _, ...identity } = found.identity;
  if (identity.putAside?.isMoved === false) {
    const { folder } = identity.putAside;
    const damage =
      `${directory}: its data is being quarantined in ${folder}, and some of it may already be there. ` +
      `Start its replica once to finish the move, then pass ${directory}/${folder}`;
    return { directory, identity, held: null, damage };
  }
  try {
    const opened = await withCopy(directory, found.identity, options, async (copy) => copy);
    const { format: _groupFormat, ...inGroup } = opened.identity;
    const damage = opened.lost === null ? null : `${directory}: ${opened.lost}`;
    return { directory, identity: inGroup, held: opened.held, damage };
  } catch (error) {
    if (!isDamage(error)) throw error;
    // An error's message names the temporary copy of the replica's directory, so substitute the original
    // path, which the operator knows.
    return { directory, identity, held: null, damage: error.message.replaceAll(options.scratch, directory) };
  }
}

/**
 * Describes a log that is intact, but may lack entries that its replica acknowledged before earlier damage.
 */
function describeMissingEntries({ term, index }: MissingEntries): string {
  const upTo = index === null ? `of terms up to ${term}` : `up to entry ${index} of term ${term}`;
  return `entries ${upTo} were lost to earlier damage, and have not yet been restored from the other members`;
}

/**
 * Whether an error means that the surviving replica's data is damaged. Some damage only shows when a block is
 * read or a file is copied.
 */
function isDamage(error: unknown): error is Error {
  if (error instanceof UnreadableFile) return true;
  if (error instanceof StorageFailed) return codeOf(error.cause) === null;
  return error instanceof StorageRefused && (error.reason === 'damaged' || error.reason === 'other-format');
}

/**
 * Selects the group to recover, and finds its log.
 *
 * @throws RecoveryRefused (`several-groups`, `nothing-to-recover`), listing the groups that exist.
 */
async function wantedGroup(
  directory: string,
  instance: FileStorageInstance,
  options: CopyOptions,
): Promise<{ readonly group: GroupId; readonly log: GroupId; readonly record: LogRecord | null }> {
  const { group: wanted } = options;
  const logs = instance.groups;
  const records = await recordsOf(instance, options);
  const groups = liveGroups(logs, records);
  const names = [...groups.keys()];
  const group = wanted ?? names[0];
  if (group === undefined) {
    throw new RecoveryRefused('nothing-to-recover', `${directory} holds no log at all. Leave it out.`);
  }
  if (wanted === undefined && names.length > 1) {
    throw new RecoveryRefused(
      'several-groups',
      `${directory} holds the logs of several groups (${names.join(', ')}); name the one to recover with --group, or pass --service if they belong to a service`,
    );
  }
  const log = groups.get(group);
  if (log !== undefined) return { group, log, record: records.of(log) };
  const removedNote = records.all.some((record) => record.group === group) ? `, which was removed,` : '';
  throw new RecoveryRefused(
    'nothing-to-recover',
    `${directory} holds no data of group ${group}${removedNote} and its groups are: ${names.join(', ') || 'none'}. Leave it out, or choose another group.`,
  );
}

/**
 * Combines a surviving replica's log and snapshot into the state from which a cluster can be recovered.
 *
 * @throws StorageRefused (`damaged`) if some entries are in neither the log nor the snapshot.
 */
function recoverableStateOf(
  group: GroupId,
  recovered: LogStorage['recovered'],
  snapshot: SnapshotMeta | null,
): Held {
  if (recovered.floor.index > (snapshot?.index ?? 0)) {
    throw new StorageRefused(
      'damaged',
      `the log begins after entry ${recovered.floor.index}, but ` +
        (snapshot === null ? 'there is no intact snapshot' : `the latest snapshot ends at ${snapshot.index}`),
    );
  }
  const log = reconcile(recovered, snapshot);
  const { index, term } = snapshot ?? { index: 0, term: 0 };
  return {
    group,
    hardState: log.hardState,
    log: {
      snapshot: { index, term },
      floor: { index: log.floor.index, term: log.floor.term },
      runs: log.runs,
      lastIndex: log.lastIndex,
    },
    snapshot,
    configuration: log.configurations.at(-1)?.configuration ?? log.floor.configuration ?? emptyConfiguration,
  };
}
