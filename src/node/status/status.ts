import type { NewcomerStatus, NodeStatus, PeerStatus } from '../../common/status/node-status.ts';
import { sameMember } from '../../raft/identity.ts';
import { progressOfChange } from '../../raft/membership/active-change.ts';
import { emptyConfiguration, isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isFreshnessSuspended } from '../../raft/quiescence.ts';
import { currentWithinMs, isKeepingUp } from '../../raft/reads/keeping-up.ts';
import type { RaftState } from '../../raft/state.ts';
import { leaderOf } from '../base/leader.ts';
import { noQuorum, quorumOf } from '../base/quorum-status.ts';
import { whyNoLeader } from '../base/why-no-leader.ts';
import type { Replica } from '../runtime/replica.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';

export function statusOf({
  replica,
  applier,
  sessions,
  versions,
  timed,
  disk,
  taker,
  consistency,
  whyUnserved,
  settings,
  weights,
  plugin,
}: AnyNodeParts): NodeStatus {
  // Call `staleness()` first, because it also brings the Raft core's clock up to date, and other status
  // fields depend on that clock. On an idle replica nothing else would update it.
  const stalenessMs = replica.staleness();
  const { running, lastState: last } = replica;
  const state = running?.state ?? null;
  const bootstrap = running?.startup.waiting ?? null;
  const { environment } = versions;
  const quarantined = running?.quarantines.copies ?? [];
  const archives = running?.holds.status ?? [];
  const rolledBack = running?.boots.rollbacks.members ?? [];
  const memory = running?.memory?.status();
  const requestWeightMax = weights.maxOf('command');
  const { certificates, plain, callers } = settings.transport.stats();
  const { heartbeatIntervalMs, electionTimeoutMinMs } = settings.raft;
  const notReady = whyNotReady(
    replica,
    stalenessMs,
    whyUnserved ?? applier.unfinishedReplay ?? versions.whyWaiting,
  );
  return {
    id: settings.id,
    incarnation: last?.self.incarnation ?? '',
    boot: last?.self.boot ?? 0,
    clusterId: last?.clusterId ?? null,
    state: replica.stopped !== undefined ? 'stopped' : state === null ? 'reopening' : 'running',
    role: state?.role ?? 'follower',
    term: last?.hardState.term ?? 0,
    leader: state === null ? null : leaderOf(state),
    commitIndex: last?.commitIndex ?? 0,
    appliedIndex: applier.appliedIndex,
    sessions: sessions.applied.table.size,
    versions: {
      active: { ...versions.active },
      supported: versions.support,
      ...(versions.hasFailedTrial && { failedTrial: versions.failedTrial }),
      ...(versions.migrations && { migrations: versions.migrations.view().status }),
    },
    lastIndex: last?.log.lastIndex ?? 0,
    durableIndex: last?.durable.index ?? 0,
    floorIndex: last?.log.floorIndex ?? 0,
    snapshot: last === null ? null : snapshotOf(last),
    configuration: last === null ? emptyConfiguration : currentConfiguration(last),
    quorum: state === null ? noQuorum : quorumOf(state),
    stalenessMs,
    change: state === null ? null : changeOf(state),
    newcomers: last === null ? [] : newcomersOf(last),
    peers: state === null ? [] : peersOf(state, state.now),
    damage: running?.repair.damage ?? null,
    consistency: consistency.status,
    disk: disk.last,
    notReady: notReady === null || state === null ? notReady : notReady + describeInstallation(state),
    ...(replica.lost !== null && { directoryLost: true }),
    ...(taker.failures !== null && { failedSnapshots: taker.failures }),
    ...(rolledBack.length > 0 && { rolledBack }),
    ...(running?.startup.diagnostics.isQuarantined() && { awaitsReadmission: true }),
    ...(archives.length > 0 && { archives }),
    ...(quarantined.length > 0 && { quarantined }),
    ...(environment === undefined ? {} : { environment }),
    ...(timed.isDeclared ? { timers: timed.status } : {}),
    ...plugin?.status?.(last?.snapshot?.index ?? 0),
    ...(memory && { memory }),
    ...(Number.isFinite(requestWeightMax) && { requestWeightMax }),
    ...(bootstrap === null ? {} : { bootstrap }),
    ...(certificates === undefined ? {} : { certificates }),
    ...(plain && { plain }),
    ...(callers && { callers }),
    ...(settings.transport.listensEverywhere === true && { listensEverywhere: true }),
    timing: { heartbeatIntervalMs, electionTimeoutMinMs },
  };
}

function peersOf(state: RaftState, now: number): PeerStatus[] {
  return state.progress.map(({ member, mode, matchIndex, contactAt }) => ({
    id: member.id,
    incarnation: member.incarnation,
    mode,
    matchIndex,
    contactMsAgo: contactAt === null ? null : now - contactAt,
  }));
}

/** Returns the nodes that asked to join, omitting those that have since become members. */
function newcomersOf(state: RaftState): NewcomerStatus[] {
  const configuration = currentConfiguration(state);
  const nonMembers = state.newcomers.filter(({ member }) => !isMember(configuration, member));
  return nonMembers.map(({ member, address, metadata, answer, heardAt }) => ({
    id: member.id,
    incarnation: member.incarnation,
    address,
    metadata,
    answer,
    askedMsAgo: state.now - heardAt,
  }));
}

function changeOf(state: RaftState): NodeStatus['change'] {
  const { change } = state;
  return change === null ? null : { id: change.changeId, progress: progressOfChange(state, change) };
}

function snapshotOf({ snapshot }: RaftState): NodeStatus['snapshot'] {
  return snapshot === null ? null : { index: snapshot.index, term: snapshot.term, size: snapshot.size };
}

/**
 * Returns a clause about the leader's snapshot that this replica is installing, or an empty text. That can take minutes, and
 * a restart would begin it again.
 */
function describeInstallation({ receiving, restoring, hardState }: RaftState): string {
  const clause = "; the replica is installing the leader's snapshot";
  if (restoring !== null) return `${clause}, and is loading it into the state machine`;
  // A partial snapshot is kept across elections, although no leader may ever resume it.
  if (receiving?.term !== hardState.term) return '';
  return `${clause}, and has received ${receiving.writtenOffset} of its ${receiving.snapshot.size} bytes`;
}

/**
 * Returns the reason why this replica is not ready, or null if it is ready and another replica may be
 * stopped. A ready replica is a member, has an intact log, and has recently applied every committed entry, as
 * confirmed by the leader (raft/reads/freshness.ts). A ready majority therefore keeps working when any other
 * replica is closed, and has every command that was acknowledged to a caller.
 */
function whyNotReady(
  { running, stopped, lost }: Replica,
  stalenessMs: number | null,
  whyUnreadable: string | null,
): string | null {
  if (stopped !== undefined) return 'the replica has stopped';
  if (running === null) return lost?.report ?? 'the storage is being reopened';
  const { state } = running;
  if (state.leader === null) return `no leader is known: ${whyNoLeader({ running })}`;
  const configuration = currentConfiguration(state);
  const { self } = state;
  if (!isMember(configuration, self)) return 'the replica has not been admitted to the cluster yet';
  // A replica that lost its disk first catches up, and only then replaces its previous incarnation.
  const isReplacing = members(configuration).some((one) => one.id === self.id && !sameMember(one, self));
  if (isReplacing) return 'the replica has not yet replaced its previous incarnation, whose disk was wiped';
  if (running.repair.damage !== null) return 'the log is being repaired';
  const whyNotApplying = running.plugin?.whyNotReady?.() ?? whyUnreadable;
  if (whyNotApplying !== null) return whyNotApplying;
  if (state.stall.storageStalled) return 'the storage has stalled, so the replica acknowledges no entries';
  // An idle group that has paused its heartbeats (quiesced), or has just resumed them, has no staleness
  // bound. It still counts as ready, because the other replicas confirmed moments ago that there are no new
  // entries.
  if (isFreshnessSuspended(state)) return null;
  if (stalenessMs !== null && (stalenessMs <= currentWithinMs(state) || isKeepingUp(state))) return null;
  if (state.stall.diskNearlyFull)
    return 'the disk is nearly full, so the replica accepts no entries and may be missing some';
  if (stalenessMs === null)
    return 'the replica has not yet confirmed that it has applied all committed entries';
  return `the replica last confirmed ${Math.round(stalenessMs)} ms ago that it had applied all committed entries`;
}
