import { NotLeader } from '../../common/errors.ts';
import { droppedFromBacklog, LateCalls, type TimedCall } from '../../common/requests/backlog.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Versions } from '../../storage/library-format.ts';
import type { BootActions } from '../base/boot.ts';
import { leaderOf } from '../base/leader.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import { ApplyPace, type PacedApplier } from './apply-pace.ts';
import { FollowerLag } from './follower-lag.ts';
import {
  type CanFinish,
  type Demand,
  demandOf,
  FORWARDED_DEMAND,
  type LogLoad,
  type Outlook,
  overflowCount,
  type PassedBatch,
  pendingEntries,
  roomInLog,
} from './gate-rules.ts';
import type { ProposalQueue } from './proposal-queue.ts';
import type { QueuedProposal } from './queued-proposal.ts';

interface GateParts {
  readonly applier: PacedApplier;
  readonly queue: ProposalQueue<unknown, unknown>;
  readonly versions: { readonly active: Versions };
}

// gate-rules.ts defines "derived" and "fitted".

/** The members compete for room in the log, so they look for it this often per election timeout. Fitted. */
const POLLS_PER_TIMEOUT = 40;
/** The election timeout divided by this is the time that a command must have to spare under overload. Fitted. */
const DROP_MARGINS_PER_TIMEOUT = 3;
/**
 * The round trips that a follower's command needs. It waits for the batch in flight, for its own forwarding,
 * and for the commit. Fitted, because the first of these varies from none to a whole round trip.
 */
const FOLLOWER_ROUND_TRIPS = 2;
/** Below this urgency, a command has time to spare. It is the share of its timeout before which no call is dropped. Fitted. */
const UNHURRIED_URGENCY_MAX = 1 / 2;
/**
 * The held list is swept once it has this many commands for each unsettled call. Derived: a sweep then removes
 * at least half of the list, so its cost per command is constant.
 */
const SWEEP_RATIO = 2;

/**
 * Keeps a member from proposing commands faster than the leader applies them.
 *
 * An appended command must be applied, even if its caller has left. Without a limit, a surge would fill the
 * log with such commands, and every later call would time out behind them. So while the leader's state is far
 * behind, the members' gates are *closed*: each holds its own ordinary commands, whose timeouts it knows, and
 * one whose caller leaves costs nothing.
 *
 * A command's *urgency* is the share of its timeout that it will have used once it is applied. It passes in
 * two ways:
 *
 * - **The log is short.** The *window* rises with the urgency, from a quarter of an election timeout of work
 *   to half of one. So the state machine does not run dry, the most urgent member is served first, and a
 *   high-priority command, which is never held, finds little work ahead of it.
 * - **Its member has little in the log.** The member's *share* rises with the urgency, to 1/(n+1) among n
 *   members. So no other load starves it. The shares add up to less than the whole, so they cannot keep a log
 *   long. A member has no share while all its commands would time out, because they would only add work.
 *
 * A member that applies faster than the leader holds nothing. The
 * leader therefore applies the same rule to the commands that are forwarded to it.
 *
 * This class holds, drops and releases the commands. gate-rules.ts computes how many may pass, and works
 * through a surge with numbers.
 */
export class ProposalGate implements BootService {
  readonly watches = Change.cluster;
  readonly pace: ApplyPace;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: GateParts;
  readonly #actions: BootActions;
  readonly #timer: Timer;
  readonly #lateCalls: LateCalls;
  readonly #lag: FollowerLag;
  /** The batches that have passed the closed gate, each with the member that proposed it. */
  #passed: (PassedBatch & { readonly source: NodeId })[] = [];
  #leaderBehindAt = Number.NEGATIVE_INFINITY;
  /** Whether this member was the leader at the last drain. */
  #wasLeader = false;
  #closedAsFollowerAt = Number.NEGATIVE_INFINITY;
  /** The last term in which this member has appended commands of its own. */
  #appendedTerm: Term = 0;

  constructor(
    state: RaftState,
    clock: Clock,
    parts: GateParts,
    actions: BootActions,
    negotiation: Negotiation,
  ) {
    this.#state = state;
    this.#clock = clock;
    this.#parts = parts;
    this.#actions = actions;
    this.#timer = new Timer(clock);
    this.#lateCalls = new LateCalls(state.options.electionTimeoutMaxMs / DROP_MARGINS_PER_TIMEOUT);
    this.pace = new ApplyPace(state, clock, parts.applier, this.#wake);
    this.#lag = new FollowerLag(state, clock, this.pace, negotiation);
    parts.queue.batcher.applyLagMs = () => this.pace.msUntil(state.commitIndex);
  }

  /** Whether new commands of normal priority are held. They are while any is, so that none overtakes another. */
  get isClosed(): boolean {
    if (this.#state.stall.isolated) return false;
    if (this.#parts.queue.held.length > 0) return true;
    return this.#isLeaderBehind || (this.#wasLeader && this.pace.isBehind);
  }

  /** Whether the leader has just deferred a forwarded command, or has reported that it is behind. */
  get #isLeaderBehind(): boolean {
    return Math.abs(this.#clock.now() - this.#leaderBehindAt) < this.#state.options.electionTimeoutMaxMs;
  }

  onLeaderBehind(): void {
    this.#leaderBehindAt = this.#clock.now();
    this.#wake();
  }

  /** Returns whether a held command can finish in time, if so many others go before it. */
  readonly canFinish: CanFinish = ({ begunAt, timeoutMs }, ahead, safetyFactor = 1) => {
    const neededMs = this.#linksMs + this.pace.msUntil(this.#lastIndex + ahead + 1);
    return this.#clock.now() + safetyFactor * neededMs <= begunAt + timeoutMs;
  };

  /** Returns how many of a member's forwarded commands may pass now, and counts them as appended. */
  admit(source: NodeId, count: number): number {
    if (!this.isClosed) return count;
    this.#forgetApplied();
    const admitted = Math.min(count, this.#roomOf(source, FORWARDED_DEMAND));
    if (admitted < count) this.onLeaderBehind();
    if (admitted > 0) this.#passed.push({ source, lastIndex: this.#lastIndex + admitted, count: admitted });
    return admitted;
  }

  afterDrain({ role, options }: RaftState): boolean {
    const { queue } = this.#parts;
    if (this.#wasLeader !== (role === 'leader')) this.#onRoleChanged();
    if (this.isClosed) this.#serveHeld();
    else this.#release(queue.held.length);
    const { isClosed } = this;
    if (isClosed && role !== 'leader') this.#closedAsFollowerAt = this.#clock.now();
    if (isClosed && role === 'leader') this.#lag.report();
    queue.hold = isClosed ? this.#hold : null;
    if (isClosed) this.#timer.startIfIdle(options.electionTimeoutMaxMs / POLLS_PER_TIMEOUT, this.#wake);
    else if (this.#passed.length > 0) this.#passed = [];
    return isClosed;
  }

  /**
   * Called before this member appends its own commands. Behind a slow leader, an idle follower releases more and
   * more commands, which that leader defers. If the follower takes over, they must not enter the log all at once,
   * because few could still finish. So it holds them again, if they alone would put it behind.
   */
  beforeAppend(): void {
    const { role, hardState, options } = this.#state;
    if (role !== 'leader' || hardState.term === this.#appendedTerm) return;
    this.#appendedTerm = hardState.term;
    const { held, queued } = this.#parts.queue;
    const wasClosed = Math.abs(this.#clock.now() - this.#closedAsFollowerAt) < options.electionTimeoutMaxMs;
    if (!wasClosed || queued.length * this.pace.measuredMsPerEntry <= options.electionTimeoutMaxMs) return;
    const released = queued.takeAll();
    queued.addFirst(released.filter(({ isHighPriority }) => isHighPriority));
    held.addFirst(released.filter(({ isHighPriority }) => !isHighPriority));
    this.pace.msPerEntry = this.pace.measuredMsPerEntry;
    this.#parts.queue.hold = this.#hold;
    this.#passed = [];
    this.#wake();
  }

  stop(): void {
    const { queue } = this.#parts;
    queue.hold = null;
    queue.releaseHeld(queue.held.length);
    queue.batcher.applyLagMs = () => 0;
  }

  /**
   * Decides again whether each held command may wait. A leader that has chosen to hand over releases its
   * commands first, because it is slower than its successor, and would only fall further behind by waiting.
   */
  #onRoleChanged(): void {
    const { role, fitness, hardState } = this.#state;
    const { held } = this.#parts.queue;
    this.#wasLeader = role === 'leader';
    this.#leaderBehindAt = Number.NEGATIVE_INFINITY;
    // Commands that are too late stay, because the successor's callers would wait behind them for nothing.
    if (fitness.heir?.term === hardState.term)
      this.#release(1 + held.all.findLastIndex((proposal, ahead) => this.canFinish(proposal, ahead)));
    for (const proposal of held.takeAll()) this.#hold(proposal);
  }

  /** A proposal that cannot reach a leader is refused, because in the queue it could overtake held ones. */
  readonly #hold = (proposal: QueuedProposal): void => {
    const leader = leaderOf(this.#state);
    const mayWait =
      this.#state.role === 'leader' || (leader === null ? proposal.waitsForLeader : proposal.forwards);
    if (mayWait) this.#parts.queue.held.add(proposal);
    else proposal.request.fail(new NotLeader(leader));
  };

  readonly #wake = (): void => {
    if (!this.isClosed && !this.pace.isBehind && this.#parts.queue.hold === null) return;
    this.#actions.schedule(this);
    this.#actions.wake();
  };

  /** The index that the log will reach with this member's commands that have passed. */
  get #lastIndex(): Index {
    const { queued, outgoing } = this.#parts.queue;
    return this.#state.log.lastIndex + queued.length + outgoing.unanswered;
  }

  /**
   * Returns the index after which the backlog begins. A follower leaves out its lag only while its commands have time to spare,
   * because their callers do wait for that lag.
   */
  #backlogStart({ urgency }: Demand): Index {
    const ignored = urgency < UNHURRIED_URGENCY_MAX ? this.#lag.entries : 0;
    return Math.min(this.pace.appliedIndex + ignored, this.#lastIndex);
  }

  #loadAfter(start: Index): LogLoad {
    const { msPerEntry, entriesMin } = this.pace;
    return {
      backlog: this.#lastIndex - start,
      msPerEntry,
      entriesMin,
      linksMs: this.#linksMs,
      memberCount: members(currentConfiguration(this.#state)).length,
      electionTimeoutMs: this.#state.options.electionTimeoutMaxMs,
      requestTimeoutMs: this.#parts.queue.limits.timeoutMs,
    };
  }

  /** Drops the held commands that are too late, and releases as many of the others as may pass. */
  #serveHeld(): void {
    const { held, unsettled } = this.#parts.queue;
    // Settled commands are otherwise removed only from the front, and would pile up behind a patient one.
    if (held.length > SWEEP_RATIO * unsettled) held.forgetAllSettled();
    const newest = held.all.at(-1);
    if (newest === undefined) return;
    const outlook = { now: this.#clock.now(), waitMs: this.#linksMs + this.pace.msUntil(this.#lastIndex) };
    // If no leader is known, a caller's timeout says so, whereas a drop would tell it to send fewer commands.
    if (this.#state.leader !== null) this.#dropLate(newest, outlook);
    held.forgetSettled();
    if (held.length === 0) return;
    this.#forgetApplied();
    this.#release(this.#dueCount(outlook));
  }

  /** Returns how many held commands may pass: those that have room in the log, or that must not stay here. */
  #dueCount(outlook: Outlook): number {
    const { held, limits } = this.#parts.queue;
    const room = this.#roomOf(this.#state.self.id, demandOf(held.all, outlook, this.canFinish));
    const heldBytesMax = this.#holdsInVain ? 0 : limits.queuedBytesMax;
    const overflow = overflowCount(held.all, held.bytes - heldBytesMax, this.canFinish);
    return Math.max(Math.min(held.length, room), overflow);
  }

  /**
   * Whether this follower would only lose its turns by holding, because the other members' gates are open. Its
   * commands must also fit into a short log, unless the follower itself is far behind.
   */
  get #holdsInVain(): boolean {
    if (this.#wasLeader || this.#isLeaderBehind) return false;
    const workMs = this.pace.msUntil(this.#lastIndex + this.#parts.queue.held.length);
    return workMs < this.#state.options.electionTimeoutMaxMs || this.pace.isBehindBy(1);
  }

  #dropLate(newest: TimedCall, { now, waitMs }: Outlook): void {
    for (const proposal of this.#parts.queue.held.all) {
      if (proposal.request.settled) continue;
      if (!this.#lateCalls.drops(proposal, newest, now, waitMs)) break;
      proposal.request.fail(droppedFromBacklog());
    }
  }

  /** The time that a command of this member spends on the network. */
  get #linksMs(): number {
    return this.#wasLeader ? 0 : FOLLOWER_ROUND_TRIPS * this.#parts.queue.batcher.answerMs;
  }

  #release(count: number): void {
    if (count === 0) return;
    this.#passed.push({ source: this.#state.self.id, lastIndex: this.#lastIndex + count, count });
    this.#parts.queue.releaseHeld(count);
    this.#actions.wake();
  }

  /** Returns how many more of a member's commands may enter the log. Call `#forgetApplied` first. */
  #roomOf(source: NodeId, demand: Demand): number {
    const start = this.#backlogStart(demand);
    const batches = this.#passed.filter((batch) => batch.source === source && batch.lastIndex > start);
    const pending = pendingEntries(batches, start, this.#parts.versions.active);
    return roomInLog(this.#loadAfter(start), demand, pending);
  }

  /**
   * Forgets the batches that are applied, and the oldest of those that outnumber the backlog. In a partition
   * nothing is applied, but batches keep passing in place of those whose callers have left.
   */
  #forgetApplied(): void {
    const { appliedIndex } = this.pace;
    const backlog = this.#lastIndex - appliedIndex;
    this.#passed = this.#passed.filter(({ lastIndex }) => lastIndex > appliedIndex).slice(-1 - backlog);
  }
}
