import type { TimedCall } from '../../../common/requests/backlog.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { FitnessReport } from '../../../raft/election/state.ts';
import type { Index, Term } from '../../../raft/log/entry.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { ApplyPace } from '../../state/apply-pace.ts';

/** The part of a `ProposalGate` that fitness depends on. */
export interface BacklogGate {
  readonly pace: Pick<ApplyPace, 'appliedIndex' | 'busyMs' | 'isBehindBy'>;
  readonly isClosed: boolean;
  canFinish(call: TimedCall, ahead: number): boolean;
  onLeaderBehind(): void;
}

/** The commands that wait at that gate, in order. */
export interface HeldCommands {
  readonly all: readonly (TimedCall & { readonly forwards: boolean })[];
}

/** Two readings give the time that the state machine has taken for each entry between them. */
interface Reading {
  readonly busyMs: number;
  readonly appliedIndex: Index;
}

/**
 * What a follower has seen of a handicapped leader, and of its own state machine at that leader's first and
 * latest report.
 */
interface HandicappedLeader {
  readonly term: Term;
  readonly reportedAt: number;
  readonly hasLongLog: boolean;
  readonly wasOwnIdle: boolean;
  readonly first: Reading;
  readonly latest: Reading;
}

/** For how long a successor stays, as a multiple of `electionTimeoutMaxMs`. */
const STAYS_FOR = 60;
/**
 * For how long a successor compares its pace with the one that it had as a follower, as a multiple of
 * `electionTimeoutMaxMs`.
 */
const COMPARES_FOR = 5;
/**
 * A successor was at least twice as fast as its leader, so a role that explains the difference slows it by
 * more than this.
 */
const SLOWED_FACTOR = 1.5;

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
 */
export class BacklogHandicap {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #gate: BacklogGate;
  readonly #held: HeldCommands;
  #leader: HandicappedLeader | null = null;
  /** The end of the backlog that a successor has taken over, and the last reading before it was applied. */
  #inherited = { lastIndex: 0, at: Number.NEGATIVE_INFINITY, reading: { busyMs: 0, appliedIndex: 0 } };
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

  /**
   * Whether an equally fast follower may count as far behind. The margin allows for the error of its
   * estimate.
   */
  get isLong(): boolean {
    return this.#gate.pace.isBehindBy(0.75);
  }

  /** Whether this leader must not hand over for its backlog or its priority. */
  get mustStay(): boolean {
    if (this.#state.fitness.handicaps.includes('state-space')) return false;
    if (this.#held.all.length > 0) this.#holdsBurst = this.#isWorthFinishing;
    return this.#holdsBurst || (this.#isRecentSuccessor && (this.#isSlowedByRole || !this.#gate.isClosed));
  }

  /**
   * A hand-over rejects the held commands that may not be forwarded, which is worse than a slow answer to
   * most of them. But a load that has outlasted its own timeouts is no burst, and would go on failing the
   * others.
   */
  get #isWorthFinishing(): boolean {
    const { all } = this.#held;
    const closedForMs = this.#clock.now() - (this.#closedAt ?? this.#clock.now());
    const isLasting = all.every(({ timeoutMs }) => timeoutMs < closedForMs);
    let balance = 0;
    for (const [ahead, call] of all.entries()) {
      const canFinish = this.#gate.canFinish(call, ahead);
      if (isLasting && !canFinish) return false;
      if (!call.forwards) balance += canFinish ? 1 : -1;
    }
    return balance > 0;
  }

  onLeaderHandicapped({ isBusy: hasLongLog }: FitnessReport, isOwnBusy: boolean): void {
    const {
      hardState: { term },
      options,
    } = this.#state;
    const [reportedAt, latest] = [this.#clock.now(), this.#reading];
    const isUnbroken = this.#leader?.term === term && this.#wasReportedWithin(2);
    const first = (isUnbroken ? this.#leader?.first : undefined) ?? latest;
    this.#leader = { term, reportedAt, hasLongLog, wasOwnIdle: !isOwnBusy, first, latest };
    this.#staysUntil = reportedAt + STAYS_FOR * options.electionTimeoutMaxMs;
    this.#gate.onLeaderBehind();
  }

  /** Returns whether the backlog is a handicap now. */
  update(): boolean {
    const { isClosed, pace } = this.#gate;
    this.#holdsBurst &&= isClosed;
    this.#closedAt = isClosed ? (this.#closedAt ?? this.#clock.now()) : null;
    if (this.#state.role !== 'leader')
      return pace.isBehindBy(1) && !(this.#leader?.hasLongLog === true && this.#wasReportedWithin(1));
    if (this.#leader === null || !this.#isRecentSuccessor) return isClosed;
    this.#comparePace(this.#leader);
    if (isClosed && this.#isSlowedByRole)
      this.#staysUntil = this.#clock.now() + STAYS_FOR * this.#state.options.electionTimeoutMaxMs;
    return isClosed;
  }

  /**
   * The commands that the predecessor held arrive at once, and linearizable reads wait behind them. The role
   * may therefore cost nothing until they are applied, so the comparison lasts beyond that.
   */
  #comparePace({ first, latest }: HandicappedLeader): void {
    const { log, options } = this.#state;
    const [at, reading, isNew] = [this.#clock.now(), this.#reading, this.#wasReportedWithin(1)];
    const { lastIndex } = isNew ? log : this.#inherited;
    if (isNew || reading.appliedIndex < lastIndex) this.#inherited = { lastIndex, at, reading };
    const isRecent = Math.abs(at - this.#inherited.at) < COMPARES_FOR * options.electionTimeoutMaxMs;
    if (!isRecent && !this.#wasReportedWithin(COMPARES_FOR)) return;
    const leadingMs = Math.max(
      msPerEntry(latest, reading),
      isRecent ? msPerEntry(this.#inherited.reading, reading) : 0,
    );
    this.#isSlowedByRole = leadingMs > SLOWED_FACTOR * msPerEntry(first, latest);
  }

  get #reading(): Reading {
    const { busyMs, appliedIndex } = this.#gate.pace;
    return { busyMs, appliedIndex };
  }

  get #isRecentSuccessor(): boolean {
    const { hardState, fitness } = this.#state;
    const wasChosen = this.#leader?.wasOwnIdle === true && this.#leader.term === hardState.term - 1;
    return wasChosen && fitness.transferredTerm === hardState.term && this.#clock.now() < this.#staysUntil;
  }

  #wasReportedWithin(timeouts: number): boolean {
    const sinceMs = Math.abs(this.#clock.now() - (this.#leader?.reportedAt ?? Number.NEGATIVE_INFINITY));
    return sinceMs < timeouts * this.#state.options.electionTimeoutMaxMs;
  }
}

function msPerEntry(from: Reading, to: Reading): number {
  return (to.busyMs - from.busyMs) / Math.max(1, to.appliedIndex - from.appliedIndex);
}
