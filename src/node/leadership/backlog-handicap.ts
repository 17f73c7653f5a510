import type { TimedCall } from '../../common/requests/backlog.ts';
import type { Clock } from '../../platform/clock.ts';
import type { FitnessReport } from '../../raft/election/state.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';
import type { ApplyPace } from '../proposals/apply-pace.ts';
import {
  type HeldCall,
  isSlowedByRole,
  isWorthFinishing,
  msPerEntry,
  type Reading,
} from './backlog-rules.ts';

/** The part of a `ProposalGate` that fitness depends on. */
export interface BacklogGate {
  readonly pace: Pick<ApplyPace, 'appliedIndex' | 'busyMs' | 'isBehindBy'>;
  readonly isClosed: boolean;
  canFinish(call: TimedCall, ahead: number): boolean;
  onLeaderBehind(): void;
}

/** The commands that wait at that gate, in order. */
export interface HeldCommands {
  readonly all: readonly HeldCall[];
}

/** A follower's observations of a handicapped leader, during one unbroken series of its reports. */
interface HandicappedLeader {
  readonly term: Term;
  readonly reportedAt: number;
  readonly hasLongLog: boolean;
  /** Whether this member had time to spare at the latest report, and so could be chosen for its speed. */
  readonly wasOwnIdle: boolean;
  /** This member's own readings at the first and the latest report, which give its pace as a follower. */
  readonly first: Reading;
  readonly latest: Reading;
}

/** The backlog that a successor has taken over. */
interface InheritedBacklog {
  readonly lastIndex: Index;
  /** The last time at which some of it was still waiting, and the reading at that time. */
  readonly at: number;
  readonly reading: Reading;
}

// These factors are multiples of `electionTimeoutMaxMs`. backlog-rules.ts defines "derived" and "fitted".

/** The backlog that handicaps a follower. Derived: the same backlog closes a leader's gate. */
const FAR_BEHIND_TIMEOUTS = 1;
/** The backlog that a leader reports as long. It is less, to allow for the error of the estimates. Fitted. */
const LONG_LOG_TIMEOUTS = 0.75;
/** For how long a leader's report is current. Derived: it closes a follower's gate for the same time. */
const CURRENT_REPORT_TIMEOUTS = 1;
/** The silence that ends a series of reports. Fitted. */
const REPORT_GAP_TIMEOUTS = 2;
/** For how long a successor stays. Fitted. */
const STAY_TIMEOUTS = 60;
/** For how long a successor compares its pace with the one that it had as a follower. Fitted. */
const COMPARISON_TIMEOUTS = 5;

/**
 * Decides when a state machine's backlog makes its member less fit to lead. Only a backlog that another
 * member would not have should move leadership or delay a campaign, and two kinds are not of that sort:
 *
 * - **The load causes it.** A follower's backlog does not count while its leader's log is long too. Every
 *   follower would otherwise delay the failover for nothing.
 * - **The role causes it,** as when the leader serves the reads. Every follower then seems faster, and only a
 *   hand-over can show otherwise. So a successor that has become slower by leading keeps the role for as long
 *   as it is behind.
 *
 * A successor does not hand back for its priority at once either, because its predecessor would fall behind
 * again.
 *
 * A successor goes through four phases. They follow from the times in the fields, so no field stores the phase.
 * In this hand-over, A is behind, and B has time to spare:
 *
 *     A  reports its handicap | hands over, and forwards the commands that it held
 *     B  observing            | inheriting      | comparing       | staying         | an ordinary leader
 *
 * 1. **Observing.** B follows, and measures its own pace between A's reports (`#leader`).
 * 2. **Inheriting.** B leads, and applies A's backlog (`#inherited`). It already compares its two paces.
 * 3. **Comparing.** For `COMPARISON_TIMEOUTS` after that backlog, B revises its verdict (`#isSlowedByRole`).
 * 4. **Staying.** The verdict is fixed. The stay ends `STAY_TIMEOUTS` after A's last report, or after B's role
 *    last kept it behind (`#staysUntil`).
 *
 * `#holdsBurst` and `#closedAt` belong to no phase. They let any leader finish a burst before it hands over.
 */
export class BacklogHandicap {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #gate: BacklogGate;
  readonly #held: HeldCommands;
  #leader: HandicappedLeader | null = null;
  #inherited: InheritedBacklog = {
    lastIndex: 0,
    at: Number.NEGATIVE_INFINITY,
    reading: { busyMs: 0, appliedIndex: 0 },
  };
  #isSlowedByRole = false;
  #staysUntil = 0;
  /**
   * The latest verdict on the held commands. It lasts until the gate opens, because the last of them are
   * still in the log.
   */
  #holdsBurst = false;
  /** When the gate closed, or null while it is open. */
  #closedAt: number | null = null;

  constructor(state: RaftState, clock: Pick<Clock, 'now'>, gate: BacklogGate, held: HeldCommands) {
    this.#state = state;
    this.#clock = clock;
    this.#gate = gate;
    this.#held = held;
  }

  /** Whether this leader's log is so long that an equally fast follower may count as far behind. */
  get isLong(): boolean {
    return this.#gate.pace.isBehindBy(LONG_LOG_TIMEOUTS);
  }

  /** Whether this leader must not hand over for its backlog or its priority. */
  get mustStay(): boolean {
    if (this.#state.fitness.handicaps.includes('state-space')) return false;
    if (this.#held.all.length > 0) this.#judgeBurst();
    if (this.#holdsBurst) return true;
    // A recent successor gives way only if it is behind, and its role is not the cause.
    return this.#isRecentSuccessor && (this.#isSlowedByRole || !this.#gate.isClosed);
  }

  /** Records a report in which the leader says that it is handicapped, and closes this follower's gate. */
  onLeaderHandicapped({ isBusy: hasLongLog }: FitnessReport, isOwnBusy: boolean): void {
    const { term } = this.#state.hardState;
    const reportedAt = this.#clock.now();
    const latest = this.#reading;
    const earlier = this.#leader;
    const isUnbroken = earlier?.term === term && this.#wasReportedWithin(REPORT_GAP_TIMEOUTS);
    const first = isUnbroken ? earlier.first : latest;
    this.#leader = { term, reportedAt, hasLongLog, wasOwnIdle: !isOwnBusy, first, latest };
    this.#staysUntil = reportedAt + this.#msOf(STAY_TIMEOUTS);
    this.#gate.onLeaderBehind();
  }

  /** Returns whether the backlog is a handicap now. */
  update(): boolean {
    const { isClosed, pace } = this.#gate;
    this.#holdsBurst &&= isClosed;
    this.#closedAt = isClosed ? (this.#closedAt ?? this.#clock.now()) : null;
    if (this.#state.role !== 'leader') return pace.isBehindBy(FAR_BEHIND_TIMEOUTS) && !this.#hasLeaderLongLog;
    if (this.#leader !== null && this.#isRecentSuccessor) {
      this.#followInheritedBacklog();
      this.#comparePace(this.#leader);
      if (isClosed && this.#isSlowedByRole) this.#staysUntil = this.#clock.now() + this.#msOf(STAY_TIMEOUTS);
    }
    return isClosed;
  }

  #judgeBurst(): void {
    const closedForMs = this.#closedAt === null ? 0 : this.#clock.now() - this.#closedAt;
    this.#holdsBurst = isWorthFinishing(this.#held.all, closedForMs, (call, ahead) =>
      this.#gate.canFinish(call, ahead),
    );
  }

  /**
   * Notes how far the inherited backlog reaches, and when it was last waiting. The commands that the
   * predecessor held arrive just after the hand-over, so all entries count while its last report is current.
   */
  #followInheritedBacklog(): void {
    const reading = this.#reading;
    const isArriving = this.#wasReportedWithin(CURRENT_REPORT_TIMEOUTS);
    const { lastIndex } = isArriving ? this.#state.log : this.#inherited;
    if (isArriving || reading.appliedIndex < lastIndex)
      this.#inherited = { lastIndex, at: this.#clock.now(), reading };
  }

  /**
   * Decides whether leading has slowed this successor. Linearizable reads wait behind the inherited backlog,
   * so the role may cost nothing until that is applied. The pace is therefore measured both since the
   * hand-over and since that backlog, and the slower counts. Once both are long ago, the verdict stays.
   */
  #comparePace({ first, latest }: HandicappedLeader): void {
    const isBacklogRecent = this.#isWithin(this.#inherited.at, COMPARISON_TIMEOUTS);
    if (!isBacklogRecent && !this.#wasReportedWithin(COMPARISON_TIMEOUTS)) return;
    const sinceHandOverMs = msPerEntry(latest, this.#reading);
    const sinceBacklogMs = isBacklogRecent ? msPerEntry(this.#inherited.reading, this.#reading) : 0;
    this.#isSlowedByRole = isSlowedByRole({
      followingMs: msPerEntry(first, latest),
      leadingMs: Math.max(sinceHandOverMs, sinceBacklogMs),
    });
  }

  get #hasLeaderLongLog(): boolean {
    return this.#leader?.hasLongLog === true && this.#wasReportedWithin(CURRENT_REPORT_TIMEOUTS);
  }

  get #reading(): Reading {
    const { busyMs, appliedIndex } = this.#gate.pace;
    return { busyMs, appliedIndex };
  }

  /** Whether a handicapped leader has handed over to this member for its speed, and its stay has not ended. */
  get #isRecentSuccessor(): boolean {
    const { hardState, fitness } = this.#state;
    const wasChosen = this.#leader?.wasOwnIdle === true && this.#leader.term === hardState.term - 1;
    return wasChosen && fitness.transferredTerm === hardState.term && this.#clock.now() < this.#staysUntil;
  }

  #wasReportedWithin(timeouts: number): boolean {
    return this.#leader !== null && this.#isWithin(this.#leader.reportedAt, timeouts);
  }

  /** Returns whether a time is that near, in either direction, because the clock may have jumped back. */
  #isWithin(at: number, timeouts: number): boolean {
    return Math.abs(this.#clock.now() - at) < this.#msOf(timeouts);
  }

  #msOf(timeouts: number): number {
    return timeouts * this.#state.options.electionTimeoutMaxMs;
  }
}
