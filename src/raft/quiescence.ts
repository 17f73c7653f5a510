import type { Context } from './context.ts';
import { armElectionTimer } from './election/election-timer.ts';
import { hasFitterPeer } from './election/fitter-successor.ts';
import { isStalled } from './election/stall.ts';
import { type NodeId, sameMember } from './identity.ts';
import type { Index, Term } from './log/entry.ts';
import { isJoint, isMember, membersWithId } from './membership/configuration.ts';
import { currentConfiguration } from './membership/membership.ts';
import { isQuorum } from './membership/quorum.ts';
import { updateQuorumTimer } from './replication/peers.ts';
import { isLost } from './replication/presence.ts';
import type { Progress } from './replication/progress.ts';
import { snapshotInTransfer } from './replication/snapshot-transfer.ts';
import type { RaftState } from './state.ts';

/**
 * An idle group can quiesce: the leader stops sending heartbeats, and the followers stop their election
 * timers. In the meantime the host confirms to the followers that the leader's process is alive and still
 * quiescent, and confirms the same about the followers to the leader (host/quiescence-coordinator.ts).
 *
 * Safety does not depend on those confirmations:
 *
 * - A quiescent follower refuses to vote, as if it were receiving heartbeats continuously.
 * - A quiescent leader lets its lease expire, and then needs a heartbeat round before it grants a read, as
 *   usual.
 *
 * Any new work ends quiescence, because `takeEffects()` checks the state itself instead of relying on each
 * input to wake the group. Inputs that depend on which peers are reachable wake the group first, since a
 * quiescent leader's contact information is out of date. Time spent quiescent does not count towards timeouts
 * (time.ts).
 *
 * This type is the log position at which a replica is idle. Replicas quiesce together only at the same
 * position.
 */
export interface IdleState {
  readonly term: Term;
  /** The index of the idle replica's last log entry, which is committed, durable and applied. */
  readonly index: Index;
}

/**
 * Returns the term and last log index of an idle replica, or null if the replica has work to do or knows no
 * leader.
 */
export function idleStateOf(state: RaftState): IdleState | null {
  const { log, commitIndex, appliedIndex, durable, hardState, role } = state;
  const { lastIndex: index } = log;
  if (commitIndex !== index || appliedIndex !== index || durable.index !== index) return null;
  const isBusy =
    state.reads.length > 0 ||
    state.writes.length > 0 ||
    state.unissued !== null ||
    state.receiving !== null ||
    state.failed ||
    hardState.missing !== undefined ||
    isStalled(state);
  if (isBusy) return null;
  const hasIdleLeader =
    role === 'leader' ? isLeaderIdle(state) : role === 'follower' && state.leader !== null;
  return hasIdleLeader ? { term: hardState.term, index } : null;
}

export function isSameIdleState(one: IdleState | null | undefined, other: IdleState): boolean {
  return one?.term === other.term && one.index === other.index;
}

/**
 * Returns whether the replica's bound on the staleness of its reads is out of date only because its group is,
 * or just was, quiescent (idle, with heartbeats suspended). Heartbeats renew the bound, so it ages during
 * quiescence and for a few heartbeats afterwards, even though the hosting process kept confirming that the
 * group was idle.
 */
export function isFreshnessSuspended({ rests, wokeAt, now, freshness, options }: RaftState): boolean {
  if (rests || wokeAt === null) return rests;
  const provenAt = freshness.proven?.at ?? Number.NEGATIVE_INFINITY;
  return provenAt < wokeAt && now - wokeAt < options.electionTimeoutMinMs;
}

function isLeaderIdle(state: RaftState): boolean {
  const { self, change, leadershipTransfer, newcomers } = state;
  const configuration = currentConfiguration(state);
  const present = peersInContact(state);
  const isBusy =
    change !== null ||
    leadershipTransfer !== null ||
    hasFitterPeer(state) ||
    // Only a heartbeat response undoes a false report that a peer is gone (election/failover.ts).
    present.some(({ member }) => isLost(state, member)) ||
    // A leader that is still tracking a removed peer is not idle: it needs heartbeats to notify that peer of
    // its removal and then stop tracking it.
    state.progress.some(({ departing }) => departing !== null) ||
    // Timeouts stand still during quiescence, so an older snapshot would be kept for good for a peer that is gone.
    state.progress.some((peer) => receivesOlderSnapshot(state, peer)) ||
    isJoint(configuration) ||
    // A leader is not idle while a learner shares its id with another member. That learner is a server whose
    // disk was wiped, and it replaces its old identity once that has been silent long enough (newcomers.ts).
    configuration.learners.some(({ id }) => membersWithId(configuration, id).length > 1) ||
    newcomers.some(({ isSilent, member }) => !isSilent && !isMember(configuration, member));
  if (isBusy) return false;
  return (
    present.every((one) => one.matchIndex === state.log.lastIndex && !one.nearlyFull) &&
    isQuorum(
      configuration,
      (voter) => sameMember(voter, self) || present.some(({ member }) => sameMember(member, voter)),
    )
  );
}

function receivesOlderSnapshot(state: RaftState, peer: Progress): boolean {
  const sent = snapshotInTransfer(state, peer);
  return sent !== null && sent.index !== state.snapshot?.index;
}

/**
 * Returns the peers that are in recent contact with the leader. Only these must be idle before the group
 * suspends its heartbeats (quiesces). The leader resumes them when an unreachable peer connects to its
 * host again, or campaigns.
 */
export function peersInContact(state: RaftState): Progress[] {
  const since = state.now - state.options.electionTimeoutMinMs;
  return state.progress.filter(({ contactAt }) => contactAt !== null && contactAt > since);
}

/**
 * Makes an idle replica quiescent by stopping its heartbeat, CheckQuorum and election timers. A leader calls
 * this once all reachable peers have stopped theirs.
 */
export function quiesce(state: RaftState): void {
  if (state.rests || idleStateOf(state) === null) return;
  state.rests = true;
  state.timers.heartbeat = null;
  state.timers.quorum = null;
  state.timers.election = null;
}

/**
 * Makes a follower quiescent (stops its election timer) if it follows `leader` and is idle at the same term
 * and log index as that leader.
 *
 * @returns Whether the follower is now quiescent.
 */
export function quiesceUnder(state: RaftState, leader: NodeId, leaderState: IdleState): boolean {
  const followsLeader = state.role === 'follower' && state.leader?.id === leader;
  if (!followsLeader || !isSameIdleState(idleStateOf(state), leaderState)) return false;
  quiesce(state);
  return true;
}

/**
 * Restarts the timers of a quiescent replica (one that stopped them while idle) if it now has work to do.
 * Runs in every `takeEffects()` call of a quiescent replica.
 */
export function wakeIfBusy(context: Context): void {
  if (idleStateOf(context.state) === null) wake(context, 0);
}

/**
 * Ends quiescence, the idle state without heartbeats, and restarts the timers. During quiescence the hosting
 * process kept confirming that the other replicas' processes were alive, so that period does not count as
 * lost contact.
 *
 * @param noContactMs - The time since the last confirmation, which does count as lost contact.
 */
export function wake(context: Context, noContactMs: number): void {
  const { state } = context;
  if (!state.rests) return;
  const { timers, now, options } = state;
  state.rests = false;
  state.wokeAt = now;
  if (state.role === 'leader') {
    timers.heartbeat = now;
    updateQuorumTimer(state);
    return;
  }
  armElectionTimer(context);
  if (state.leader === null) return;
  // Never move `leaderHeardAt` backwards. The follower may have answered a heartbeat less than `noContactMs`
  // ago, and so promised not to vote for a period that is measured from `leaderHeardAt`.
  state.leaderHeardAt = Math.max(state.leaderHeardAt ?? Number.NEGATIVE_INFINITY, now - noContactMs);
  // The group was idle with its timers stopped. Wait at least one heartbeat interval before campaigning,
  // because the other followers may take that long to restart their timers, and they refuse to vote until
  // they have.
  const soonest = now + options.heartbeatIntervalMs;
  if (timers.election !== null)
    timers.election = Math.max(soonest, timers.election - (now - state.leaderHeardAt));
}
