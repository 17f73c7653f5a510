import { isAbsolute, relative, sep } from 'node:path';
import type { DirectoryLock } from '../../platform/disk.ts';
import { labHooks } from '../../platform/lab-hooks.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { FoundIdentity, IdentityRecord } from '../disk/metadata/identity-file.ts';
import { nodeStoragePlatform, type StoragePlatform } from '../disk/storage-platform.ts';
import { RecoveryRefused } from '../errors.ts';
import {
  type FormerLockOptions,
  type InitialState,
  initialStateOf,
  type NewCluster,
  type PrepareState,
  writeNewCluster,
} from './new-cluster.ts';
import { type NewMember, refuseBadMembers } from './new-members.ts';
import { omittedCommands } from './omitted-commands.ts';
import { buildRecoveryReport, type RecoveryAccount } from './recovery-report.ts';
import { type Built, buildStaged, type Staging } from './staging.ts';
import { type CopyOptions, identityIn, inspect, type Survivor, withCopy } from './survivor.ts';

export interface RecoverOptions extends FormerLockOptions {
  /**
   * The directories of the stopped replicas that survived the loss of the quorum. They are not modified,
   * except for the `lock` folder in each, which ensures that no replica is running on it.
   */
  readonly survivors: readonly string[];
  /**
   * The folder in which one directory per member is created, named by member id. It must be empty or not
   * exist yet, and its parent must exist.
   */
  readonly out: string;
  /** The complete list of the new cluster's members. */
  readonly members: readonly NewMember[];
  /**
   * The group to recover, if the surviving directories hold several. The new cluster contains only this
   * group.
   */
  readonly group?: string | undefined;
  /**
   * The names of a host's quarantined logs, as `kontiki quarantine` lists them. A survivor that has one of them offers
   * it in place of its group's current log. A quarantined folder is given in `survivors` instead.
   */
  readonly quarantined?: readonly string[] | undefined;
  /**
   * The log indexes of commands that the new cluster must not apply, such as one that never ends. They and their
   * retries are replaced by no-ops.
   */
  readonly omit?: readonly number[] | undefined;
  /**
   * Confirms a recovery that may lose data. Pass the phrase (`account.phrase`) from the report that an
   * earlier `recoverCluster` call returned. If it is missing or different, nothing is recovered and only the
   * report is returned.
   */
  readonly confirm?: string | undefined;
  /** Aborts the recovery, leaving nothing behind. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The platform interfaces (clock, disk and so on). Defaults to the real ones; a simulation supplies its
   * own.
   */
  readonly platform?: StoragePlatform | undefined;
}

export interface Recovery {
  readonly account: RecoveryAccount;
  /** The new cluster, or null if the recovery was not confirmed and nothing was changed. */
  readonly cluster: NewCluster | null;
}

/** Carries out `recoverCluster`. It leaves the options for locks to `prepare`, which by default changes nothing. */
export async function recoverPrepared(
  options: RecoverOptions,
  prepare: PrepareState = async (state) => state,
): Promise<Recovery> {
  const { survivors, members, group, quarantined, omit = [], confirm, signal } = options;
  const platform = options.platform ?? nodeStoragePlatform();
  return buildFromSurvivors<Recovery>(options, platform, async ({ result: folder, scratch }) => {
    const { account, withState } = await planRecovery(
      { survivors, members, omit },
      { platform, scratch, signal, group, quarantined },
    );
    if (confirm !== account.phrase) return { value: { account, cluster: null }, publish: false };
    const { backend, shards } = account.chosen.identity;
    const cluster = await withState(async (state) =>
      writeNewCluster(await prepare(state), { folder, members, backend, shards, platform }),
    );
    signal?.throwIfAborted();
    return { value: { account, cluster }, publish: true };
  });
}

/** Checks the options, and runs `buildStaged` while the survivors are locked. */
export async function buildFromSurvivors<T>(
  { survivors: directories, out, members }: Pick<RecoverOptions, 'survivors' | 'out' | 'members'>,
  platform: StoragePlatform,
  build: (staging: Staging) => Promise<Built<T>>,
): Promise<T> {
  refuseBadMembers(members);
  if (directories.length === 0) {
    throw new RecoveryRefused('wrong-options', 'survivors: expected at least one directory');
  }
  for (const directory of directories) labHooks()?.checkPath('recovery', directory);
  for (const directory of directories) refuseWithin(out, directory);
  // Check that each path is a replica's directory before locking it, because taking the lock would create a
  // `lock` folder there.
  for (const directory of directories) await identityIn(platform, directory);
  return withLocks(platform, directories, () => buildStaged(platform.disk, out, build));
}

export interface RecoveryPlan {
  readonly account: RecoveryAccount;
  /** Passes the new cluster's initial state to `use`. The state can be read until `use` has settled. */
  withState<T>(use: (state: InitialState) => Promise<T>): Promise<T>;
}

/** Chooses the survivor of one group. The directories must stay locked while the plan is used. */
export async function planRecovery(
  { survivors: directories, members, omit = [] }: Pick<RecoverOptions, 'survivors' | 'members' | 'omit'>,
  context: CopyOptions,
): Promise<RecoveryPlan> {
  const { platform, signal } = context;
  const found = await Promise.all(directories.map((directory) => identityIn(platform, directory)));
  const survivors: Survivor[] = [];
  for (const [position, directory] of directories.entries()) {
    survivors.push(await inspect(directory, found[position] ?? { kind: 'none' }, context));
  }
  let account = buildRecoveryReport(onlyCluster(survivors), survivors, members);
  const { directory } = account.chosen;
  const identity = identityOf(found[directories.indexOf(directory)]);
  if (omit.length > 0) {
    const omitted = await withCopy(directory, identity, context, (copy) => omittedCommands(copy, omit));
    account = { ...account, omitted, phrase: `${account.phrase}-omit-${omitted.join('-')}` };
  }
  const term = 1 + Math.max(...survivors.map(({ held }) => held?.hardState.term ?? 0));
  return {
    account,
    withState: (use) =>
      withCopy(directory, identity, context, (copy) =>
        use(initialStateOf(copy, { term, signal, omitted: account.omitted })),
      ),
  };
}

/**
 * Refuses an output folder inside a surviving replica's directory. That directory must not be modified, and
 * copying it would copy the output into itself endlessly.
 */
function refuseWithin(out: string, directory: string): void {
  const path = relative(directory, out);
  if (isAbsolute(path) || path.split(sep)[0] === '..') return;
  throw new RecoveryRefused(
    'wrong-options',
    `out: ${out} is inside ${directory}, which must not be modified. Choose a folder outside it.`,
  );
}

/** Runs `body` with all directories locked, so that no replica can run or start on them. */
export async function withLocks<T>(
  platform: StoragePlatform,
  directories: readonly string[],
  body: () => Promise<T>,
): Promise<T> {
  const locks: DirectoryLock[] = [];
  try {
    for (const directory of directories) locks.push(await lock(platform, directory));
    return await body();
  } finally {
    await Promise.allSettled(locks.map((held) => held.release()));
  }
}

async function lock(platform: StoragePlatform, directory: string): Promise<DirectoryLock> {
  try {
    return await platform.disk.lock(directory);
  } catch (cause) {
    if (codeOf(cause) === 'ELOCKED') {
      throw new RecoveryRefused(
        'in-use',
        `${directory} is in use: a replica is running on it, or it is listed twice. Stop that replica first.`,
        { cause },
      );
    }
    throw new RecoveryRefused(
      'unreadable',
      `${directory} cannot be locked to make sure that no replica is running on it: ${messageOf(cause)}. ` +
        'Its `lock` folder must be writable.',
      { cause },
    );
  }
}

/**
 * Returns the id of the one cluster to which all surviving replicas' directories belong.
 *
 * @throws RecoveryRefused (`other-cluster`, `nothing-to-recover`, `wrong-options`, `damaged`).
 */
function onlyCluster(survivors: readonly Survivor[]): ClusterId {
  let first: { readonly directory: string; readonly clusterId: ClusterId } | null = null;
  const known = new Map<string, string>();
  for (const { directory, identity } of survivors) {
    // Skip a directory whose identity file is unreadable. The recovery report lists it as damaged.
    if (identity === null) continue;
    const { id, incarnation, clusterId } = identity;
    if (clusterId === null) {
      throw new RecoveryRefused(
        'nothing-to-recover',
        `${directory} does not belong to a cluster yet. Leave it out.`,
      );
    }
    const duplicate = known.get(`${id}/${incarnation}`);
    if (duplicate !== undefined) {
      throw new RecoveryRefused(
        'wrong-options',
        `${duplicate} and ${directory} are copies of the same replica, ${id} (${incarnation}). Pass only the newer one.`,
      );
    }
    known.set(`${id}/${incarnation}`, directory);
    first ??= { directory, clusterId };
    if (first.clusterId === clusterId) continue;
    throw new RecoveryRefused(
      'other-cluster',
      `${first.directory} belongs to cluster ${first.clusterId}, but ${directory} to ${clusterId}`,
    );
  }
  if (first !== null) return first.clusterId;
  const damaged = survivors.map(({ directory }) => directory).join(', ');
  throw new RecoveryRefused('damaged', `the identity files are damaged: ${damaged}`);
}

function identityOf(found: FoundIdentity | undefined): IdentityRecord {
  if (found?.kind !== 'found')
    throw new Error('the replica chosen as the source of the recovery has no readable identity file');
  return found.identity;
}
