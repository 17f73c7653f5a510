import type { Disk } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import type { ClusterId, GroupId, Incarnation } from '../../raft/identity.ts';
import type { Entry, Index, Term } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { type Configuration, configurationIdOf } from '../../raft/membership/configuration.ts';
import type { StorageInstance } from '../contract.ts';
import { offlineSettings, openDirectory } from '../disk/file-storage.ts';
import type { FileStorageInstance } from '../disk/file-storage-instance.ts';
import type { StoragePlatform } from '../disk/storage-platform.ts';
import { RecoveryRefused } from '../errors.ts';
import { namesIn } from './folder-tree.ts';
import type { NewMember } from './new-members.ts';
import type { OpenedCopy } from './survivor.ts';

/** The term, snapshot and entries with which every member of a new cluster starts. */
export interface InitialState {
  readonly group: GroupId;
  /** The term of the initial hard state, which has no vote. It is higher than the term of every entry. */
  readonly term: Term;
  /** The snapshot after which the log starts, or null if the log starts at index 1. */
  readonly snapshot: InitialSnapshot | null;
  /**
   * Yields the entries after the snapshot in order, in batches. It is called once for each member of the new
   * cluster.
   */
  entries(bootstrap: ClusterBootstrap): AsyncIterable<readonly Entry[]>;
}

/** The options of a restore or recovery for a group of `kontiki/coordination` or of a definition. See docs/reference/recovery.md. */
export interface FormerLockOptions {
  /** The fencing tokens of locks continue above this number. Default: the number of microseconds since 1970. */
  readonly tokenFloor?: number | undefined;
  /**
   * Whether to wait until all leases of the former cluster, which must be stopped, have expired. Default: it waits for
   * those of locks, elections and a definition, and is refused if that would take more than a minute.
   */
  readonly waitForLeases?: boolean | undefined;
}

/** Checks or extends an initial state before it is written. */
export type PrepareState = (state: InitialState) => Promise<InitialState>;

export interface InitialSnapshot {
  readonly meta: Omit<SnapshotMeta, 'configuration'>;
  /** Yields the snapshot's content. It is called once for each member of the new cluster. */
  chunks(): AsyncIterable<Uint8Array>;
}

/** The id and initial configuration of a new cluster. */
export interface ClusterBootstrap {
  readonly clusterId: ClusterId;
  readonly configuration: Configuration;
}

export interface NewCluster extends ClusterBootstrap {
  readonly group: GroupId;
  readonly members: readonly (NewMember & { readonly incarnation: Incarnation })[];
  /**
   * The index and term of the last entry in the new cluster's initial log, which is the same on all members.
   */
  readonly last: { readonly index: Index; readonly term: Term };
}

/**
 * Writes a new directory `<folder>/<id>` for each member. The directories get a new cluster id, new
 * incarnations, a configuration of exactly these members, and the same durable log.
 *
 * **Why this is safe.** Raft is safe from any state in which its invariants hold, and they hold here. All
 * logs are equal (Log Matching). No entry has a term above the members' current term, in which there are no
 * votes and no leader (Election Safety for all future terms). Every member, and so every future leader, holds
 * every entry (Leader Completeness), so all entries may count as committed. No message of the old cluster is
 * accepted by the new one, because every handshake and envelope carries the cluster id, and the member
 * identities (id, incarnation) differ.
 *
 * @throws StorageRefused, StorageFailed, or any error from reading the initial state. Partial directories may
 *   be left behind.
 */
export async function writeNewCluster(
  initialState: InitialState,
  options: {
    readonly folder: string;
    readonly members: readonly NewMember[];
    readonly backend: 'files' | 'level';
    readonly shards: number;
    readonly platform: StoragePlatform;
  },
): Promise<NewCluster> {
  const { platform, backend, shards } = options;
  const opened: FileStorageInstance[] = [];
  try {
    for (const { id } of options.members) {
      const directory = `${options.folder}/${id}`;
      await refuseSharedDirectory(platform.disk, options.folder, id);
      opened.push(await openDirectory({ ...offlineSettings, directory, backend, shards, platform }, { id }));
    }
    const members = options.members.map(({ id, address }, position) => {
      return { id, address, incarnation: opened[position]?.identity.incarnation ?? '' };
    });
    const clusterId = Buffer.from(platform.random.bytes(8)).toString('hex');
    const bootstrap = { clusterId, configuration: configurationOf(members, initialState.snapshot) };
    let last = { index: 0, term: 0 };
    for (const instance of opened) {
      await instance.adoptCluster(clusterId);
      last = await writeInitialState(instance, initialState, bootstrap);
    }
    return { ...bootstrap, group: initialState.group, members, last };
  } finally {
    // Close the new members' storages. Errors are ignored, because everything written to them is already
    // durable.
    await Promise.allSettled(opened.map((instance) => instance.close()));
  }
}

/** Refuses an id that reaches the directory of an earlier member, as `A` reaches `a` on macOS and Windows. */
export async function refuseSharedDirectory(disk: Disk, folder: string, id: string): Promise<void> {
  if ((await namesIn(disk, `${folder}/${id}`)) === null) return;
  throw new RecoveryRefused(
    'wrong-options',
    `members: this file system does not distinguish ${id} from the id of another member, so they would share a directory`,
  );
}

/**
 * Builds the new cluster's configuration. A configuration's id is derived from its log position, which here
 * is entry 1, or the snapshot's last entry if there is a snapshot.
 */
export function configurationOf(
  voters: Configuration['voters'],
  snapshot: InitialSnapshot | null,
): Configuration {
  const at = snapshot === null ? { index: 1, term: 1 } : snapshot.meta;
  return { id: configurationIdOf(at), voters, outgoing: [], learners: [], retired: [] };
}

/**
 * Writes the initial state into the group's log, which must be empty. It is durable when the promise
 * resolves.
 */
export async function writeInitialState(
  instance: StorageInstance,
  { group, term, snapshot, entries }: InitialState,
  bootstrap: ClusterBootstrap,
): Promise<NewCluster['last']> {
  const { boot } = instance.identity;
  let sequence = 0;
  const nextId = (): { boot: number; sequence: number } => {
    sequence += 1;
    return { boot, sequence };
  };
  const log = await instance.openLog(group);
  await log.write({ writeId: nextId(), hardState: { term, votedFor: null }, entries: [] });
  let last = { index: 0, term: 0 };
  if (snapshot !== null) {
    const { index, term: snapshotTerm, size, digest } = snapshot.meta;
    const { configuration } = bootstrap;
    const at = { index, term: snapshotTerm, configuration };
    await instance.snapshots(group).write(at, snapshot.chunks(), { size, digest });
    await log.write({ writeId: nextId(), entries: [], floor: at });
    last = { index, term: snapshotTerm };
  }
  for await (const piece of entries(bootstrap)) {
    await log.write({ writeId: nextId(), entries: piece });
    last = piece.at(-1) ?? last;
    // All entries count as committed (see `writeNewCluster`), so a member that starts alone can replay them.
    log.saveCommitted?.({ index: last.index, term: last.term });
  }
  return { index: last.index, term: last.term };
}

/**
 * Derives a new cluster's initial state from a survivor. The snapshot is unchanged and every later entry
 * keeps its index and term, so the state machine receives the same commands with the same `meta`.
 *
 * Only configurations and `omitted` commands change. The new configuration goes at the start of the log, replacing the snapshot's or
 * entry 1. Each later configuration entry becomes a no-op with the same index and term. If it were kept, it
 * would come back into force with the lost members, and no member would accept it from another, because it
 * names the old cluster. Neither kind of entry reaches the state machine, so nothing else changes. The old
 * membership changes are void: the new configuration is in force from the first entry in all logs, and any
 * change to it comes after all recovered entries.
 */
export function initialStateOf(
  { held, log, snapshots }: OpenedCopy,
  options: {
    readonly term: number;
    readonly signal: AbortSignal | undefined;
    readonly omitted?: readonly Index[] | undefined;
  },
): InitialState {
  const { group, snapshot } = held;
  const { signal, term, omitted = [] } = options;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    if (snapshot === null) return;
    for (let offset = 0; offset < snapshot.size;) {
      signal?.throwIfAborted();
      const chunk = await snapshots.read(snapshot, { offset, length: sizes.sequentialReadBytes });
      offset += chunk.length;
      yield chunk;
    }
  }
  async function* entries(bootstrap: ClusterBootstrap): AsyncGenerator<readonly Entry[]> {
    const to = held.log.lastIndex;
    for (let from = held.log.snapshot.index + 1; from <= to;) {
      signal?.throwIfAborted();
      const piece = await log.read({ from, to, bytesMax: sizes.sequentialReadBytes });
      from += piece.length;
      yield piece.map((entry) =>
        omitted.includes(entry.index) ? noopAt(entry) : replaceConfiguration(entry, bootstrap),
      );
    }
  }
  return { group, term, snapshot: snapshot === null ? null : { meta: snapshot, chunks }, entries };
}

function replaceConfiguration(entry: Entry, bootstrap: ClusterBootstrap): Entry {
  if (entry.kind !== 'configuration') return entry;
  return entry.index === 1 ? { ...entry, ...bootstrap } : noopAt(entry);
}

function noopAt({ index, term }: Entry): Entry {
  return { kind: 'noop', index, term };
}
