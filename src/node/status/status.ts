import type { LeaderAddress } from '../../common/errors.ts';
import type { MembershipProgress, Role } from '../../raft/event.ts';
import type { ClusterId, Incarnation, NodeId, RequestId } from '../../raft/identity.ts';
import { sameMember } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import { progressOfChange } from '../../raft/membership/active-change.ts';
import {
  type Configuration,
  emptyConfiguration,
  isMember,
  type Metadata,
  members,
} from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { JoinOutcome } from '../../raft/message.ts';
import { isFreshnessSuspended } from '../../raft/quiescence.ts';
import type { RaftState } from '../../raft/state.ts';
import type { StorageSpace } from '../../storage/contract.ts';
import type { CertificateStatus } from '../../transport/contract.ts';
import type { AnyNodeParts } from '../assembly.ts';
import { latestConfiguration, leaderOf } from '../base/leader.ts';
import { noQuorum, type QuorumStatus, quorumOf } from '../base/quorum-status.ts';
import type { BootstrapWaiting } from '../cluster/bootstrap-coordinator.ts';
import type { ConsistencyStatus } from '../peers/consistency/verdict.ts';
import { whyNoLeader } from '../requests/why-no-leader.ts';
import type { Replica } from '../runtime/replica.ts';
import type { VersionStatus } from '../state/applied-versions.ts';
import type { TimerStatus } from '../state/time/timed-state.ts';
import type { DamageStatus } from '../storage/log-repair.ts';

/** A replica's view of its own state at one moment, as plain data. */
export interface NodeStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly boot: number;
  /** The cluster's id, or null until this replica has bootstrapped or joined one. */
  readonly clusterId: ClusterId | null;
  /**
   * The replica's lifecycle state. `reopening` means that a write failed and the storage is being reopened.
   */
  readonly state: 'running' | 'reopening' | 'stopped';
  readonly role: Role;
  readonly term: Term;
  readonly leader: LeaderAddress | null;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  /** The index up to which entries are on disk and survive a crash. */
  readonly durableIndex: Index;
  /**
   * The floor (compaction point). The log starts after this index, and a snapshot covers everything up to it.
   */
  readonly floorIndex: Index;
  /** The latest durable local snapshot, or null if there is none. `size` is in bytes. */
  readonly snapshot: { readonly index: Index; readonly term: Term; readonly size: number } | null;
  /** The number of client sessions that are open as of `appliedIndex`. */
  readonly sessions: number;
  /** The active and the supported versions, of the state machine and of Kontiki's replicated format. */
  readonly versions: VersionStatus;
  /** The log's time and the pending timers. Present only if the state machine has timers or events. */
  readonly timers?: TimerStatus;
  readonly configuration: Configuration;
  /**
   * An upper bound, in milliseconds, on how stale this replica's state machine is: it reflects every command
   * that was acknowledged anywhere in the cluster at least that long ago. Null if no bound is known.
   */
  readonly stalenessMs: number | null;
  /** Whether a quorum of voters is in contact, and which voters are not. */
  readonly quorum: QuorumStatus;
  /** The membership change that this replica is carrying out as leader, or null if there is none. */
  readonly change: { readonly id: RequestId; readonly progress: MembershipProgress } | null;
  /** The non-members that recently asked this replica to admit them, oldest first. */
  readonly newcomers: readonly NewcomerStatus[];
  /** The replication progress of every other member. Empty unless this replica is the leader. */
  readonly peers: readonly PeerStatus[];
  /** Details of damage to the log. Null if no damage is known or the storage is not open. */
  readonly damage: DamageStatus | null;
  /** Whether all members are known to have the same state. See docs/consistency.md. */
  readonly consistency: ConsistencyStatus;
  /**
   * The free disk space that the storage last reported, or null if unknown. The storage checks it when it
   * writes, so the figure was at most a second old at the last write.
   */
  readonly disk: StorageSpace | null;
  /**
   * The reason why this replica is not ready, or null if it is. Ready means a caught-up member, so that
   * another replica can safely be stopped (see `RaftNode.ready`).
   */
  readonly notReady: string | null;
  /**
   * The reasons why bootstrap is blocked. Present only while the replica is waiting to bootstrap a cluster.
   */
  readonly bootstrap?: BootstrapWaiting;
  /** The TLS certificates that the transport uses for new connections. Absent without TLS. */
  readonly certificates?: readonly CertificateStatus[];
}

export interface PeerStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly mode: RaftState['progress'][number]['mode'];
  readonly matchIndex: Index;
  /**
   * The milliseconds since the leader sent the latest heartbeat that this peer answered, or null if it has
   * answered none.
   */
  readonly contactMsAgo: number | null;
}

export interface NewcomerStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly address: string;
  readonly metadata: Metadata;
  /** The answer that this non-member received to its request to join the cluster. */
  readonly answer: JoinOutcome;
  readonly askedMsAgo: number;
}

export function statusOf({
  replica,
  applier,
  sessions,
  versions,
  timed,
  disk,
  consistency,
  settings,
}: AnyNodeParts): NodeStatus {
  // Call `staleness()` first, because it also brings the Raft core's clock up to date, and other status
  // fields depend on that clock. On an idle replica nothing else would update it.
  const stalenessMs = replica.staleness();
  const { running, lastState: last } = replica;
  const state = running?.state ?? null;
  const bootstrap = running?.startup.waiting ?? null;
  const { certificates } = settings.transport.stats();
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
    versions: { active: { ...versions.active }, supported: versions.support },
    lastIndex: last?.log.lastIndex ?? 0,
    durableIndex: last?.durable.index ?? 0,
    floorIndex: last?.log.floorIndex ?? 0,
    snapshot: last === null ? null : snapshotOf(last),
    configuration: last === null ? emptyConfiguration : latestConfiguration(last),
    quorum: state === null ? noQuorum : quorumOf(state),
    stalenessMs,
    change: state === null ? null : changeOf(state),
    newcomers: last === null ? [] : newcomersOf(last),
    peers: state === null ? [] : peersOf(state, state.now),
    damage: running?.repair.damage ?? null,
    consistency: consistency.status,
    disk: disk.last,
    notReady: whyNotReady(
      replica,
      stalenessMs,
      consistency.isolation ?? applier.unfinishedReplay ?? versions.whyWaiting,
    ),
    ...(timed.isDeclared ? { timers: timed.status } : {}),
    ...(bootstrap === null ? {} : { bootstrap }),
    ...(certificates === undefined ? {} : { certificates }),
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
  const configuration = latestConfiguration(state);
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
 * Returns the reason why this replica is not ready, or null if it is ready and another replica may be
 * stopped. A ready replica is a member, has an intact log, and has recently applied every committed entry, as
 * confirmed by the leader (raft/reads/freshness.ts). A ready majority therefore keeps working when any other
 * replica is closed, and has every command that was acknowledged to a caller.
 */
function whyNotReady(
  { running, stopped }: Replica,
  stalenessMs: number | null,
  whyUnreadable: string | null,
): string | null {
  if (stopped !== undefined) return 'the replica has stopped';
  if (running === null) return 'the storage is being reopened';
  const { state } = running;
  if (state.leader === null) return `no leader is known: ${whyNoLeader(running)}`;
  const configuration = currentConfiguration(state);
  const { self } = state;
  if (!isMember(configuration, self)) return 'the replica has not been admitted to the cluster yet';
  // A replica that lost its disk first catches up, and only then replaces its previous incarnation.
  const isReplacing = members(configuration).some((one) => one.id === self.id && !sameMember(one, self));
  if (isReplacing) return 'the replica has not yet replaced its previous incarnation, whose disk was wiped';
  if (running.repair.damage !== null) return 'the log is being repaired';
  if (whyUnreadable !== null) return whyUnreadable;
  // An idle group that has paused its heartbeats (quiesced), or has just resumed them, has no staleness
  // bound. It still counts as ready, because the other replicas confirmed moments ago that there are no new
  // entries.
  if (isFreshnessSuspended(state)) return null;
  const stalenessMaxMs = 2 * state.options.electionTimeoutMaxMs;
  if (stalenessMs !== null && stalenessMs <= stalenessMaxMs) return null;
  if (state.stall.diskNearlyFull)
    return 'the disk is nearly full, so the replica accepts no entries and may be missing some';
  if (stalenessMs === null)
    return 'the replica has not yet confirmed that it has applied all committed entries';
  return `the replica last confirmed ${Math.round(stalenessMs)} ms ago that it had applied all committed entries`;
}
