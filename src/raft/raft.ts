import type { Context } from './context.ts';
import type { Effect } from './effect.ts';
import { onQuorumTimeout } from './election/check-quorum.ts';
import { onElectionTimeout } from './election/election.ts';
import { armElectionTimer } from './election/election-timer.ts';
import { onFailoverTimeout, onPeerLost } from './election/failover.ts';
import { onFitnessReported, setHandicap } from './election/fitter-successor.ts';
import type { StepDownResult, TransferResult } from './election/leadership-transfer.ts';
import {
  advanceLeadershipTransfer,
  sendTimeoutNow,
  stepDown,
  transferLeadership,
} from './election/leadership-transfer.ts';
import { endLeadershipTransfer } from './election/ongoing-leadership-transfer.ts';
import { becomeFollower, setLeader } from './election/roles.ts';
import { onDiskHasSpace, onDiskNearlyFull, onStalled, onUnstalled, setIsolated } from './election/stall.ts';
import { onStallTimeout } from './election/stalled-leader.ts';
import type { FitnessReport, Handicap } from './election/state.ts';
import type { Stalled } from './event.ts';
import type { ClusterId, MemberId, NodeId, ReplicaId, RequestId } from './identity.ts';
import { issueApply, onApplied, onRestored } from './log/applying.ts';
import { compact, snapshotTaken } from './log/compaction.ts';
import type { Entry, Index, Term } from './log/entry.ts';
import { issueFloor } from './log/floor.ts';
import { cachedRange, termAt } from './log/log.ts';
import { issueWrite, markPersisted } from './log/log-changes.ts';
import type { Proposal, ProposeResult } from './log/proposal.ts';
import { propose } from './log/proposals.ts';
import type { SnapshotMeta } from './log/snapshot.ts';
import type { MembershipResult } from './membership/active-change.ts';
import { abortMembership, advanceMembership, proposeMembership } from './membership/active-change.ts';
import { bootstrapCluster, joinCluster } from './membership/bootstrap.ts';
import type { Configuration, ConfigurationId } from './membership/configuration.ts';
import { canLeadAlone, configurationAt } from './membership/membership.ts';
import type { MembershipChange } from './membership/membership-change.ts';
import { onNewcomersTimeout } from './membership/newcomer-list.ts';
import { resumeReplacement } from './membership/newcomers.ts';
import type { Envelope, JoinOutcome } from './message.ts';
import type { RandomSource } from './options.ts';
import { type IdleState, quiesce, quiesceUnder, wake, wakeIfBusy } from './quiescence.ts';
import { stalenessMs } from './reads/freshness.ts';
import { advanceReads } from './reads/read-index.ts';
import { cancelRead, requestRead } from './reads/waiting-reads.ts';
import { receive } from './receive.ts';
import { recordReportedBoot } from './replication/boots.ts';
import { abandonRepair, advanceRecovery, onRepaired } from './replication/damage.ts';
import { sendHeartbeats } from './replication/heartbeats.ts';
import { progressOf, recordAwaited } from './replication/progress.ts';
import { advanceCommit, onLoaded, replicate } from './replication/replication.ts';
import { sendDurableResponses } from './replication/responses.ts';
import {
  finishReceiving,
  onSnapshotFailed,
  onSnapshotStored,
  onSnapshotWritten,
} from './replication/snapshot-receive.ts';
import { onSnapshotLoaded } from './replication/snapshot-transfer.ts';
import type { RaftStart } from './start.ts';
import { initialState } from './start.ts';
import type { RaftState } from './state.ts';
import { advanceTime, onClocksDiverged } from './time.ts';
import { earliest, noTimers } from './timers.ts';

export type { StepDownResult, TransferRefusal, TransferResult } from './election/leadership-transfer.ts';
export { InvariantViolation } from './invariant-violation.ts';
export type { Proposal, ProposeResult } from './log/proposal.ts';
export type { MembershipResult } from './membership/active-change.ts';
export type { RaftStart } from './start.ts';

/**
 * The interface of the Raft core: a deterministic state machine that takes inputs, produces effects, and
 * performs no I/O.
 *
 * Every input takes `now`, a monotonic time in milliseconds that was read after the input arrived. After any
 * number of inputs, call `takeEffects()`, perform the effects, and arrange to call `tick` at `deadline`.
 *
 * Late, early and duplicate inputs are no-ops. Every message from a peer is either handled, or dropped and
 * reported as an event. The only error that an input throws is `InvariantViolation`; the replica must then
 * stop, and its state must not be used again.
 */
export class Raft {
  /** The core's live state, for inspection only. Do not modify it. */
  readonly state: RaftState;
  readonly #context: Context;

  /**
   * @throws RangeError if the options are invalid. The message lists every problem.
   * @throws InvariantViolation if the recovered log is inconsistent.
   */
  constructor(start: RaftStart, random: RandomSource) {
    this.state = initialState(start, random);
    this.#context = { state: this.state, random, effects: [] };
    // If the stored compaction point is behind the one in memory, the replica crashed after storing a
    // snapshot but before storing the new compaction point. Store it now.
    if (this.state.log.floorIndex > start.recovered.floor.index) issueFloor(this.#context);
    this.#campaignIfAlone();
  }

  /** The time at which `tick` is next due, on the same clock as `now`, or null if no timer is set. */
  get deadline(): number | null {
    const due = earliest(this.state.timers);
    return due === null ? null : due - this.state.clockOffsetMs;
  }

  /**
   * Returns the effects produced since the last call. Changes to the log and hard state are batched into one
   * write, which is split if it is large. Each move of the compaction point adds another write.
   */
  takeEffects(): Effect[] {
    const { state } = this.#context;
    if (!state.failed) {
      if (state.rests) wakeIfBusy(this.#context);
      if (state.receiving !== null) finishReceiving(this.#context);
      if (state.snapshot !== null) compact(this.#context);
      if (state.hardState.missing !== undefined) advanceRecovery(this.#context);
      sendDurableResponses(this.#context);
      if (state.role === 'leader') advanceMembership(this.#context);
      if (state.role === 'leader' && state.leadershipTransfer !== null)
        advanceLeadershipTransfer(this.#context);
      if (state.role === 'leader') replicate(this.#context);
      if (state.reads.length > 0) advanceReads(this.#context);
      if (state.commitIndex > state.appliedIndex) issueApply(this.#context);
      if (state.unissued !== null) issueWrite(this.#context);
    }
    const { effects } = this.#context;
    this.#context.effects = [];
    return effects;
  }

  /**
   * Returns the entries `from` to `to` inclusive, or null unless all of them are cached in memory. A range
   * that the core has asked its caller to apply stays entirely cached or entirely durable until it is
   * applied, so on null the caller can read it from the storage.
   */
  cachedEntries(from: Index, to: Index): Entry[] | null {
    return cachedRange(this.state.log, from, to);
  }

  /** @param heldAs - For a join request: the answer to give instead of replacing a wiped member with the sender. */
  receive(now: number, envelope: Envelope, heldAs?: JoinOutcome): void {
    const { kind } = envelope.message;
    // Resume an idle group's suspended heartbeats if a peer is looking for a leader. That peer was
    // disconnected, and needs a heartbeat to find the leader.
    const campaigns = kind === 'RequestPreVote' || kind === 'RequestVote';
    const seeksLeader = kind === 'JoinRequest' || (campaigns && this.state.role === 'leader');
    if (seeksLeader ? this.#beginAwake(now) : this.#begin(now)) receive(this.#context, envelope, heldAs);
  }

  /**
   * Starts a membership change. The `membership-progress` and `membership-ended` events report its progress
   * and outcome.
   *
   * @param expected - The id of the configuration that the change is based on, or null to accept any
   *   configuration.
   */
  proposeMembership(
    now: number,
    change: MembershipChange,
    expected: ConfigurationId | null,
    automatic = false,
  ): MembershipResult {
    if (!this.#beginAwake(now)) return stoppedResult;
    return proposeMembership(this.#context, change, expected, automatic);
  }

  /** Aborts the membership change in progress, which then ends with the outcome `aborted`. */
  abortMembership(now: number): MembershipResult {
    if (!this.#begin(now)) return stoppedResult;
    return abortMembership(this.#context);
  }

  /**
   * Returns the configuration in effect after the entry at `index`, which must not be below the compaction
   * point.
   */
  configurationAt(index: Index): Configuration {
    return configurationAt(this.state, index);
  }

  /**
   * Returns the term of the entry at `index`, or null if the index is below the compaction point or beyond
   * the end of the log.
   */
  termAt(index: Index): Term | null {
    return termAt(this.state.log, index);
  }

  /**
   * Appends all of the proposals or none. The leader replicates them in the next `takeEffects()` call.
   *
   * @param forwardedBy - The member that forwarded the proposals, or null if they were made locally.
   * @param isReserved - Exempts the proposals from `uncommittedBytesMax` and `diskBacklogBytesMax`. The caller must
   *   then bound them itself.
   */
  propose(
    now: number,
    proposals: readonly Proposal[],
    forwardedBy: MemberId | null = null,
    isReserved = false,
  ): ProposeResult {
    if (!this.#begin(now)) return { accepted: false, reason: 'not-leader' };
    const result = propose(this.#context, proposals, isReserved);
    const progress = forwardedBy === null ? undefined : progressOf(this.state, forwardedBy);
    if (result.accepted && progress !== undefined) recordAwaited(progress, this.state.log.lastIndex);
    return result;
  }

  /** Makes a leader send its commit index in the next `takeEffects()` call, instead of with the next heartbeat. */
  announceCommit(peers: RaftState['progress'] = this.state.progress): void {
    const { role, commitIndex } = this.state;
    if (role === 'leader') for (const peer of peers) recordAwaited(peer, commitIndex);
  }

  /**
   * Starts a linearizable read, on any replica. A `read-granted` effect follows once a leader is known and
   * has confirmed its leadership. Many client reads may share the returned id.
   *
   * @param lease - Whether a leader with a valid lease may skip the confirming heartbeat round.
   */
  requestRead(now: number, lease: boolean): RequestId | null {
    return this.#begin(now) ? requestRead(this.#context, lease) : null;
  }

  /** Cancels a pending read whose result is no longer needed. */
  cancelRead(now: number, readId: RequestId): void {
    if (this.#begin(now)) cancelRead(this.state, readId);
  }

  /**
   * Returns an upper bound, in milliseconds, on how far the locally applied state lags behind the entries
   * reported as committed anywhere in the cluster. Returns null if no bound can be proven.
   */
  staleness(now: number): number | null {
    return this.#begin(now) ? stalenessMs(this.state) : null;
  }

  /**
   * Starts a leadership transfer, which ends within `electionTimeoutMaxMs`. The `leadership-transfer-ended`
   * and `leader-changed` events report the outcome.
   *
   * @param to - The target, or null to choose the fittest voter that is in contact.
   */
  transferLeadership(now: number, to: NodeId | null): TransferResult {
    if (this.#beginAwake(now)) return transferLeadership(this.#context, to);
    return { accepted: false, reason: 'not-leader', why: 'this replica has stopped' };
  }

  /**
   * Ends quiescence, and restarts a follower's election timer with `byMs` added. The next message from the leader
   * restarts the timer as usual. The time at which an election starts cannot affect safety (paper 5.6).
   */
  postponeElection(now: number, byMs: number): void {
    if (!this.#beginAwake(now)) return;
    const { timers, role } = this.#context.state;
    armElectionTimer(this.#context);
    if (role === 'follower' && timers.election !== null) timers.election += byMs;
  }

  /**
   * Ends quiescence, and sets whether a pause below `clockGapMs` extends the timeouts, as a longer one always does.
   * Such a pause can otherwise outlast the quorum timer, and depose a leader whose followers are waiting for it.
   */
  expectPauses(now: number, areExpected: boolean): void {
    if (this.#beginAwake(now)) this.state.expectsPauses = areExpected;
  }

  /** Steps down as leader, and delays this replica's next campaign so that another replica is elected. */
  stepDown(now: number): StepDownResult {
    return this.#beginAwake(now) ? stepDown(this.#context) : { accepted: false, reason: 'not-leader' };
  }

  /**
   * Reports that a storage write or a state machine command is taking too long. A leader transfers leadership
   * if it can.
   */
  stalled(now: number, component: Stalled): void {
    if (this.#begin(now)) onStalled(this.#context, component);
  }

  /** Reports that the stalled storage or state machine is making progress again. */
  unstalled(now: number, component: Stalled): void {
    if (this.#begin(now)) onUnstalled(this.#context, component);
  }

  /**
   * Reports whether the state machine has diverged from the majority's. A leader then transfers leadership.
   *
   * @param members - All members that have diverged. A leader does not choose one of them as its successor.
   */
  setIsolated(now: number, isolated: boolean, members: readonly NodeId[]): void {
    if (this.#begin(now)) setIsolated(this.#context, isolated, members);
  }

  /**
   * Reports that the free disk space has fallen below the configured reserve, so that the replica stops
   * accepting ordinary entries.
   *
   * @param spareBytes - The bytes of entries that may still be written until space is freed, for example to
   *   commit a new leader's no-op.
   */
  diskNearlyFull(now: number, spareBytes: number): void {
    if (this.#begin(now)) onDiskNearlyFull(this.#context, spareBytes);
  }

  diskHasSpace(now: number): void {
    if (this.#begin(now)) onDiskHasSpace(this.#context);
  }

  /** Reports that a handicap has begun or ended. It affects only which member leads; see election/fitness.ts. */
  setHandicap(now: number, handicap: Handicap, isPresent: boolean): void {
    if (this.#beginAwake(now)) setHandicap(this.state, handicap, isPresent);
  }

  /** Delivers the report that a follower has made to the leader of `term`. A leader may then begin a transfer, unless it `mustStay`. */
  fitnessReported(now: number, from: ReplicaId, term: Term, report: FitnessReport, mustStay = false): void {
    if (this.#begin(now)) onFitnessReported(this.#context, from, term, report, mustStay);
  }

  /** Reports that a leader, and not an operator, has chosen this replica to lead `term`. */
  inherits(now: number, term: Term): void {
    if (this.#begin(now) && term > this.state.fitness.inheritedTerm) this.state.fitness.inheritedTerm = term;
  }

  /** Reports that write `writeId` and all earlier writes are durable. */
  persisted(now: number, writeId: RequestId): void {
    if (!this.#begin(now) || !markPersisted(this.state, writeId)) return;
    if (this.state.role === 'leader') advanceCommit(this.#context);
  }

  /**
   * Reports that a write failed, along with all later ones, so the state of the disk is unknown. A leader
   * steps down, a follower forgets its leader, and the core ignores all further input. The embedder must reopen
   * the storage and create a new core.
   */
  writeFailed(now: number): void {
    if (!this.#begin(now)) return;
    const { state } = this.#context;
    becomeFollower(this.#context, state.hardState.term, 'a write failed');
    setLeader(this.#context, null);
    state.failed = true;
    state.timers = { ...noTimers };
    this.#context.effects = this.#context.effects.filter(({ kind }) => kind === 'event');
  }

  /**
   * Delivers the log entries that the core asked to have read from the storage (a `load` effect), or a prefix
   * of them. Pass null if they could not be read.
   */
  loaded(now: number, loadId: RequestId, entries: readonly Entry[] | null): void {
    if (this.#begin(now)) onLoaded(this.#context, loadId, entries);
  }

  /** Reports that the state machine has applied every entry up to `index`. */
  applied(now: number, index: Index): void {
    if (this.#begin(now)) onApplied(this.#context, index);
  }

  /**
   * Reports that the caller has durably stored a complete snapshot of the local state machine. Entries below
   * `keepFrom` may be compacted.
   *
   * @throws InvariantViolation if the snapshot covers uncommitted entries or does not match the log.
   */
  snapshotTaken(now: number, meta: SnapshotMeta, keepFrom: Index): void {
    if (this.#begin(now)) snapshotTaken(this.#context, meta, keepFrom);
  }

  /**
   * Delivers the part of a snapshot that the core asked to have read from the storage (a `load-snapshot`
   * effect). Pass null if it could not be read.
   */
  snapshotLoaded(now: number, loadId: RequestId, data: Uint8Array | null): void {
    if (this.#begin(now)) onSnapshotLoaded(this.#context, loadId, data);
  }

  /**
   * Reports that the incoming snapshot is written up to `offset`, and that the storage is ready for the next
   * chunk.
   */
  snapshotWritten(now: number, transferId: RequestId, offset: number): void {
    if (this.#begin(now)) onSnapshotWritten(this.#context, transferId, offset);
  }

  /** Reports that the incoming snapshot is complete, verified and durable. */
  snapshotStored(now: number, transferId: RequestId): void {
    if (this.#begin(now)) onSnapshotStored(this.#context, transferId);
  }

  /** Reports that the incoming snapshot failed verification and was discarded. */
  snapshotFailed(now: number, transferId: RequestId): void {
    if (this.#begin(now)) onSnapshotFailed(this.#context, transferId);
  }

  /** Reports that the state machine has been restored from the snapshot at `index`. */
  restored(now: number, index: Index): void {
    if (this.#begin(now)) onRestored(this.#context, index);
  }

  /**
   * Reports that peers supplied the entries missing from the middle of the log. `recovered` describes the
   * repaired log.
   */
  repaired(now: number, recovered: RaftStart['recovered']): void {
    if (this.#begin(now)) onRepaired(this.#context, recovered);
  }

  /**
   * Reports that no peer can supply the entries that the disk lost from the middle of the log. Those entries
   * and all later ones will be replicated from the leader instead.
   */
  repairAbandoned(now: number): void {
    if (this.#begin(now)) abandonRepair(this.#context);
  }

  /**
   * Reports that the wall clock has advanced `byMs` more than the monotonic clock since they were last
   * compared; a negative value means less. Compare the clocks before every request to the core, because that
   * is the only way to detect that the machine was suspended.
   */
  clocksDiverged(now: number, byMs: number): void {
    if (this.#begin(now)) onClocksDiverged(this.#context, byMs);
  }

  /**
   * Makes the leader of an idle group stop sending heartbeats. Call it once its followers have stopped their
   * election timers (`quiesceUnder`; see quiescence.ts).
   */
  quiesce(now: number): void {
    if (this.#begin(now)) quiesce(this.state);
  }

  /**
   * Makes an idle follower stop expecting heartbeats (quiesce), if it follows `leader` and is at the term and
   * log index given in `idleState`.
   *
   * @returns Whether the follower is now quiescent.
   */
  quiesceUnder(now: number, leader: NodeId, idleState: IdleState): boolean {
    return this.#begin(now) && quiesceUnder(this.state, leader, idleState);
  }

  /**
   * Restarts the timers that an idle group had stopped. Called when the heartbeats between the hosting
   * processes no longer confirm that the other replicas are alive and idle.
   *
   * @param noContactMs - The time since the last such confirmation.
   */
  wake(now: number, noContactMs: number): void {
    if (this.#begin(now)) wake(this.#context, noContactMs);
  }

  /** Reports that the process of `peer` seems to be gone. A false report is safe; see election/failover.ts. */
  peerLost(now: number, peer: NodeId): void {
    if (this.#begin(now)) onPeerLost(this.#context, peer);
  }

  /** Reports that another member has seen this boot of `replica`. */
  bootReported(now: number, replica: ReplicaId): void {
    if (this.#begin(now)) recordReportedBoot(this.state, replica);
  }

  /** Runs the timers that are due. Before `deadline` it is a no-op. */
  tick(now: number): void {
    if (!this.#begin(now)) return;
    const { timers, clockOffsetMs } = this.state;
    // Compare the times with the same arithmetic as the `deadline` getter. Otherwise floating-point rounding
    // could make a `tick` at exactly the deadline find no timer due.
    const due = (timer: number | null): boolean => timer !== null && timer - clockOffsetMs <= now;
    // This timer only marks the end of a pause imposed by the snapshot rate limit, so it needs no handler:
    // the next `takeEffects()` call sends the chunks that are now allowed.
    if (due(timers.snapshotTransfer)) timers.snapshotTransfer = null;
    if (due(timers.quorum)) onQuorumTimeout(this.#context);
    if (due(timers.leadershipTransfer)) endLeadershipTransfer(this.#context, 'timed-out');
    if (due(timers.stall)) onStallTimeout(this.#context);
    if (due(timers.newcomers)) onNewcomersTimeout(this.state);
    if (due(timers.heartbeat)) {
      timers.heartbeat = null;
      sendHeartbeats(this.#context);
      sendTimeoutNow(this.#context);
      resumeReplacement(this.#context);
    }
    if (due(timers.failover)) onFailoverTimeout(this.#context);
    if (due(timers.election)) onElectionTimeout(this.#context);
  }

  /**
   * Bootstraps a cluster on this empty replica by appending its configuration as entry 1, in term 1.
   *
   * @throws InvariantViolation if the replica is not empty or is not one of the voters.
   */
  bootstrap(now: number, clusterId: ClusterId, configuration: Configuration): void {
    if (!this.#begin(now)) return;
    bootstrapCluster(this.#context, clusterId, configuration);
    this.#campaignIfAlone();
  }

  /**
   * Sets the id of the cluster that this empty replica is joining, once the caller has stored that id
   * durably. The core drops all messages until it has a cluster id.
   *
   * @throws InvariantViolation if the replica belongs to another cluster.
   */
  adoptCluster(now: number, clusterId: ClusterId): void {
    if (this.#begin(now)) joinCluster(this.state, clusterId);
  }

  /**
   * Advances the core's time at the start of an input method, like `#begin`, and also resumes heartbeats if
   * the group had suspended them while idle. Used by methods that need current knowledge of which peers are
   * reachable.
   */
  #beginAwake(now: number): boolean {
    if (!this.#begin(now)) return false;
    wake(this.#context, 0);
    return true;
  }

  /**
   * Advances the core's time to `now` at the start of an input method. Returns false if the core has stopped
   * after a failed write, in which case the input must be ignored.
   */
  #begin(now: number): boolean {
    if (this.state.failed) return false;
    advanceTime(this.#context, now);
    return true;
  }

  #campaignIfAlone(): void {
    if (canLeadAlone(this.state)) onElectionTimeout(this.#context);
  }
}

const stoppedResult: MembershipResult = {
  accepted: false,
  reason: 'not-leader',
  why: 'this replica has stopped',
};
