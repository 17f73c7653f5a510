import { Retired, StateMachineFailed } from '../../common/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import {
  type ClusterId,
  type GroupId,
  type Incarnation,
  type ReplicaId,
  sameMember,
} from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { emptyConfiguration } from '../../raft/membership/configuration.ts';
import type { RaftOptions } from '../../raft/options.ts';
import { Raft } from '../../raft/raft.ts';
import { reconcile } from '../../raft/start.ts';
import type {
  RecoveredLog,
  Storage,
  StorageIdentity,
  StorageInstance,
  StorageSpace,
} from '../../storage/contract.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { openRegistry, REGISTRY } from '../../storage/log-records.ts';
import type { Applier } from '../apply/applier.ts';
import type { Boot } from '../base/boot.ts';
import { namesOthers, openStorage, type RejoinSettings } from '../repair/lost-storage.ts';
import { SnapshotContent } from '../snapshots/snapshot-content.ts';

export interface BootSettings extends RejoinSettings {
  readonly group: GroupId;
  readonly raft: RaftOptions;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when the storage reports its free disk space. */
  readonly onSpace?: (space: StorageSpace) => void;
}

/** Gives up an incarnation that the cluster no longer accepts. See `StorageOpenRequest`. */
export interface FreshStart {
  readonly forget: Incarnation;
  readonly quarantineReason?: string;
}

type BootApplier = Pick<Applier<unknown, unknown>, 'appliedIndex' | 'isTorn' | 'restore' | 'replayTo'> &
  Partial<Pick<Applier<unknown, unknown>, 'persistent' | 'resumeAt'>>;

/**
 * Opens the storage, brings the state machine up to at least the latest snapshot, and creates a Raft core.
 *
 * When the storage is reopened, the state machine is already running. It is restored only if the snapshot is
 * ahead of it, or if an earlier restore was left incomplete. In the latter case any snapshot will do, because
 * the log holds the entries after it.
 *
 * A persistent state machine is opened only once the storage is locked, so that a second process on the same
 * directories cannot touch its files. Its state is changed only after every reason to refuse the storage is ruled out.
 *
 * If this function throws, the storage is left closed.
 *
 * @param fresh - If given, the replica continues as a new server.
 * @param formerCluster - The cluster that the replica was in before its storage failed, or null at the first opening.
 * @throws Retired if the state machine, which cannot be wiped, still holds state from a wiped or quarantined
 *   incarnation.
 * @throws StateMachineFailed, or any error from opening the storage.
 */
export async function openBoot(
  storage: Storage,
  settings: BootSettings,
  applier: BootApplier,
  fresh: FreshStart | null,
  formerCluster: ClusterId | null = null,
): Promise<Boot> {
  const { id, onSpace } = settings;
  const { persistent = null } = applier;
  const coveredIndex = async (cluster: ClusterId | null): Promise<Index> => {
    if (persistent?.hasResumed === false) return persistent.storedIndex(cluster);
    return applier.isTorn ? 0 : applier.appliedIndex;
  };
  const request = {
    id,
    ...(persistent === null ? {} : { coveredIndex }),
    ...fresh,
    ...(onSpace === undefined ? {} : { onSpace }),
  };
  const instance = await openStorage(storage, request, settings);
  try {
    if (fresh !== null && (applier.appliedIndex > 0 || applier.isTorn)) {
      throw Retired.wentBack({ id, incarnation: fresh.forget }, instance.identity.putAside);
    }
    const appliedCluster = applier.appliedIndex > 0 || applier.isTorn ? formerCluster : null;
    refuseOtherCluster(instance.identity, appliedCluster);
    await refuseHostedLog(instance, settings.group);
    const snapshots = instance.snapshots(settings.group);
    persistent?.use(instance);
    const snapshot = await (persistent === null
      ? snapshots.latest()
      : snapshots.latest({ coveredIndex: await coveredIndex(instance.identity.clusterId) }));
    const log = await instance.openLog(settings.group, { snapshot });
    refuseStateOfQuarantinedStorage(instance.identity, log.recovered, snapshot, applier);
    refuseGap(settings, log.recovered.floor.index, snapshot);
    const self = replicaOf(instance.identity);
    refuseBeyondRepair(log.recovered, snapshot, self, settings);
    if (applier.isTorn && snapshot === null) throw unrecoverableRestoreError();
    // Reads wait for the committed position even if a damaged log lacks it: the cluster has those entries, and
    // any earlier state would be a step back. A state machine that is already running needs no replay.
    if (applier.appliedIndex === 0) applier.replayTo(log.recovered.committed?.index ?? 0);
    const resumedAt =
      persistent?.hasResumed === false
        ? await persistent.resume(log.recovered, snapshot?.index ?? 0, !namesOthers(settings))
        : null;
    if (resumedAt !== null) applier.resumeAt?.(resumedAt);
    const isBehind = snapshot !== null && (applier.isTorn || applier.appliedIndex < snapshot.index);
    if (isBehind) {
      // The storage may have failed after it stored the leader's snapshot.
      if (persistent?.isOrphaned === true) await persistent.replaceOrphan();
      await applier.restore(
        snapshot,
        new SnapshotContent(snapshots, snapshot, settings.raft.snapshotChunkBytes),
      );
    }
    const core = new Raft(
      {
        self,
        group: settings.group,
        clusterId: instance.identity.clusterId,
        options: settings.raft,
        now: settings.clock.now(),
        recovered: log.recovered,
        snapshot,
        appliedIndex: applier.appliedIndex,
      },
      settings.random,
    );
    persistent?.confirm(core.state);
    const restoredFrom = isBehind ? snapshot : null;
    return {
      self,
      instance,
      log,
      snapshots,
      core,
      restoredFrom,
      resumedAt,
      orphan: persistent?.orphan ?? null,
      appliedCluster,
    };
  } catch (error) {
    await instance.close().catch(() => {});
    throw error;
  }
}

/** Throws if a reopened storage belongs to another cluster, whose entries would be applied on top of this one's state. */
function refuseOtherCluster({ id, clusterId }: StorageIdentity, former: ClusterId | null): void {
  if (former === null || clusterId === null || clusterId === former) return;
  throw new StorageRefused(
    'other-cluster',
    `the storage of ${id} was reopened after a failure, and now belongs to cluster ${clusterId} instead of ${former}; ` +
      'check which volume or directory it uses, and restart the process',
  );
}

/**
 * Throws `Retired` if the storage was just quarantined (set aside and replaced by an empty one) while the
 * running state machine still holds entries applied from the old storage. The replica cannot continue as a
 * new, empty server, because applied entries cannot be undone.
 */
function refuseStateOfQuarantinedStorage(
  { id, putAside }: StorageIdentity,
  { lastIndex, floor }: RecoveredLog,
  snapshot: SnapshotMeta | null,
  applier: Pick<Applier<unknown, unknown>, 'appliedIndex' | 'isTorn'>,
): void {
  if (putAside === undefined || lastIndex > 0 || floor.index > 0 || snapshot !== null) return;
  if (applier.appliedIndex > 0 || applier.isTorn) throw Retired.putAside(id, putAside);
}

/**
 * Throws if the log begins after the end of the latest snapshot, so that the entries between them are lost.
 * This cannot happen on an intact storage: a compaction becomes durable only after its snapshot, and a
 * snapshot is deleted only when a later one replaces it. The gap can be repaired only if the storage reports
 * it as a missing range of the log (see `OpenLogOptions`); otherwise the log is unusable.
 */
function refuseGap(
  { id, group }: Pick<BootSettings, 'id' | 'group'>,
  floorIndex: number,
  snapshot: SnapshotMeta | null,
): void {
  if (floorIndex <= (snapshot?.index ?? 0)) return;
  throw new StorageRefused(
    'damaged',
    `replica ${id}, group ${group}: the log begins after entry ${floorIndex}, but ` +
      (snapshot === null ? 'there is no intact snapshot' : `the latest snapshot ends at ${snapshot.index}`) +
      '. If the other members have a leader, move the directory aside so that the replica recovers from them.',
  );
}

/**
 * Throws if the log is damaged and this replica is the only voter. No other replica has the lost entries, and
 * continuing without them would lose acknowledged writes.
 */
function refuseBeyondRepair(
  recovered: RecoveredLog,
  snapshot: SnapshotMeta | null,
  self: ReplicaId,
  { bootstrap, join }: Pick<BootSettings, 'bootstrap' | 'join'>,
): void {
  const { damage } = recovered;
  if (damage === null) return;
  const { configurations, floor } = reconcile(recovered, snapshot);
  // A log that lost its beginning may contain no configuration entry, so prefer the latest configuration that
  // the storage recorded in its damage report.
  const { voters, outgoing } =
    damage.configuration ?? configurations.at(-1)?.configuration ?? floor.configuration ?? emptyConfiguration;
  const isSoleVoter =
    voters.length > 0
      ? [...voters, ...outgoing].every((member) => sameMember(member, self))
      : join === null && bootstrap !== null && bootstrap.every(({ id }) => id === self.id);
  if (!isSoleVoter) return;
  throw new StorageRefused(
    'damaged',
    `${damage.report}. According to the readable part of the log this replica is the only voter, so no other replica has the ` +
      'missing entries. The log was left as it is. Keep a copy, then restore the directory from an intact copy, create a new ' +
      'cluster from a backup, or, if the cluster now has other voters, move the directory aside so that the replica recovers from them.',
  );
}

function unrecoverableRestoreError(): StateMachineFailed {
  return new StateMachineFailed(
    'the storage failed while a snapshot was partly restored, and no snapshot is left from which ' +
      'to restore the state again. This replica has stopped; restart it so that a fresh state machine replays the log.',
    { reason: 'snapshot-lost' },
  );
}

function replicaOf({ id, incarnation, boot }: StorageIdentity): ReplicaId {
  return { id, incarnation, boot };
}

/**
 * Stops a standalone node from opening a group whose log a `RaftHost` has changed. A standalone node uses the
 * log named after its group and the storage's own identity, but a host may have given the group another log,
 * incarnation or cluster id. The node would then continue with an abandoned log or under the wrong identity.
 *
 * @throws StorageRefused if the host's registry shows such a change.
 */
async function refuseHostedLog(instance: StorageInstance, group: GroupId): Promise<void> {
  if (group === REGISTRY || instance.groups?.includes(REGISTRY) !== true) return;
  const { records } = await openRegistry(instance);
  const record = records.find(group) ?? records.of(group);
  if (record === null) return;
  const { id, clusterId } = instance.identity;
  const usesDefaultLog = record.use === 'live' && record.log === record.group;
  if (usesDefaultLog && record.incarnation === null && record.clusterId === clusterId) return;
  throw new StorageRefused(
    'wrong-options',
    `replica ${id}: the storage belongs to a host, and only the host knows the current state of group ${group} in it. Open it with \`RaftHost\`.`,
  );
}
