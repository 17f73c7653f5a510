import type { Clock } from '../../../platform/clock.ts';
import type { Term } from '../../../raft/log/entry.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { ApplyPace } from '../../state/apply-pace.ts';

/** The part of a `ProposalGate` that fitness depends on. */
export interface BacklogGate {
  readonly pace: Pick<ApplyPace, 'busyMs' | 'isFarBehind'>;
  readonly isClosed: boolean;
  readonly isLeaderBehind: boolean;
  readonly holdsBurst: boolean;
  onLeaderBehind(): void;
}

/** For how long a successor must be free of a backlog before it may hand over for one, as a multiple of `electionTimeoutMaxMs`. */
const CALM_FOR = 60;

/**
 * Decides when a state machine's backlog makes its member less fit to lead. Only a backlog that is the member's own fault
 * should move leadership or delay a campaign, and two kinds are not:
 *
 * - **The load causes it.** A follower's backlog does not count while its leader is handicapped too. No member is fitter
 *   then, so every follower would delay the failover for nothing.
 * - **The role causes it,** as when the leader serves the reads. Every follower then seems faster, and only a hand-over
 *   can show otherwise. So a member that was chosen for being idle, and is now behind itself, keeps leading.
 *
 * That successor does not hand back for its priority at once either, because its predecessor would fall behind again.
 */
export class BacklogHandicap {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #gate: BacklogGate;
  /** The latest report of a handicapped leader, and whether this member's state machine was mostly idle then. */
  #ofLeader: { readonly term: Term; readonly wasIdle: boolean } | null = null;
  /** The time from which this member, as the successor of that leader, may hand over for a backlog. */
  #staysUntil = 0;

  constructor(state: RaftState, clock: Pick<Clock, 'now'>, gate: BacklogGate) {
    this.#state = state;
    this.#clock = clock;
    this.#gate = gate;
  }

  /** Whether this leader must not hand over for its backlog or its priority. */
  get mustKeepLeading(): boolean {
    if (this.#state.fitness.handicaps.includes('state-space')) return false;
    return this.#isUnprovenSuccessor || this.#gate.holdsBurst;
  }

  onLeaderHandicapped(isBusy: boolean): void {
    this.#gate.onLeaderBehind();
    this.#ofLeader = { term: this.#state.hardState.term, wasIdle: !isBusy };
    this.#staysUntil = this.#clock.now() + CALM_FOR * this.#state.options.electionTimeoutMaxMs;
  }

  /** Returns whether the backlog is a handicap now. */
  update(): boolean {
    const { role, options } = this.#state;
    const { pace } = this.#gate;
    const timeoutMs = options.electionTimeoutMaxMs;
    if (role !== 'leader') return pace.isFarBehind && !this.#gate.isLeaderBehind;
    const { isClosed } = this.#gate;
    if (isClosed && this.#isUnprovenSuccessor) this.#staysUntil = this.#clock.now() + CALM_FOR * timeoutMs;
    return isClosed;
  }

  get #isUnprovenSuccessor(): boolean {
    const { hardState, fitness } = this.#state;
    const wasChosen = this.#ofLeader?.wasIdle === true && this.#ofLeader.term === hardState.term - 1;
    return wasChosen && fitness.transferredTerm === hardState.term && this.#clock.now() < this.#staysUntil;
  }
}
