import type { Clock } from '../../../platform/clock.ts';
import type { NodeId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { BootActions } from '../../base/boot.ts';
import { type BootService, Change } from '../../base/service.ts';
import type { AdmissionStage, Proposed, WaitingBatch } from '../proposals/admission-stage.ts';
import { type Appender, type Extension, OFFER_AGAIN } from '../proposals/appender.ts';
import type { ProposalQueue } from '../proposals/proposal-queue.ts';
import type { Evaluator } from './evaluator.ts';

interface TurnParts {
  readonly evaluator: Evaluator;
  readonly agreement: { readonly holdsProposals: boolean };
  readonly queue: Pick<ProposalQueue<unknown, unknown>, 'batcher' | 'queued'>;
}

interface Turn {
  readonly member: NodeId;
  readonly endsAt: number;
  readonly endIndex: Index;
}

/** This is fitted: a turn of 167 ms keeps the leader busy for 89% of the time at a round trip of 20 ms. */
const TURNS_PER_ELECTION_TIMEOUT = 6;
/** A follower keeps the outcomes of five times as many entries while it waits for its answer (`PendingRequests`). */
const TURN_ENTRIES_MAX = 2000;

/**
 * Shares the leader's time for handlers between the members. A batch that fits into one slice passes at once. A member with
 * more work gets a *turn* of several slices, and the others wait for theirs in order of arrival.
 *
 * A follower has one batch in flight, so with single slices it would get only 10 ms of work per round trip. It registers
 * its callers at consecutive indexes, so its turn ends as soon as anything else is appended.
 */
export class MemberTurns implements BootService, AdmissionStage, Appender {
  readonly watches = Change.cluster | Change.log;
  isExtending = false;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: TurnParts;
  readonly #actions: BootActions;
  readonly #waiting = new Map<NodeId, WaitingBatch>();
  /** The members whose calls wait for asynchronous schemas. */
  readonly #validating = new Map<NodeId, WaitingBatch>();
  #turn: Turn | null = null;
  /** Whether the leader's own commands have used up their slice in this drain. */
  #isOwnSliceOver = false;

  constructor(state: RaftState, clock: Clock, parts: TurnParts, actions: BootActions) {
    this.#state = state;
    this.#clock = clock;
    this.#parts = parts;
    this.#actions = actions;
  }

  get isBusy(): boolean {
    return !this.#parts.evaluator.catchUp() || this.#isFollowersTurn;
  }

  holds(member: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): boolean {
    const { evaluator, queue } = this.#parts;
    const isOwn = member === this.#state.self.id;
    if (this.#state.role !== 'leader') return false;
    if (isOwn && this.#isOwnSliceOver) return true;
    if (this.isBusy || (this.#turn !== null && !isOwn)) {
      this.#waiting.set(member, batch);
      this.#actions.schedule(this);
      return true;
    }
    this.#waiting.delete(member);
    if (this.#awaitsSchemas(member, proposals, batch)) return true;
    if (isOwn && evaluator.hasDraft) queue.batcher.dropLate(queue.queued.all);
    evaluator.slices.begin();
    return false;
  }

  readonly propose: Appender['propose'] = (now, proposals, forwardedBy, isReserved) => {
    // A time record waits, because it would end the follower's turn.
    if (this.#isFollowersTurn && !this.isExtending) return OFFER_AGAIN;
    const result = this.#parts.evaluator.propose(now, proposals, forwardedBy, isReserved);
    if (result.left && !forwardedBy) {
      this.#isOwnSliceOver = true;
      this.#turn ??= this.#newTurn(this.#state.self.id);
      // If those commands had high priority, the others follow, and must not be starved.
      this.#parts.evaluator.slices.begin();
    }
    return result;
  };

  get needsRecord(): boolean {
    return this.#parts.evaluator.needsRecord;
  }

  wantsRecord(now: number): boolean {
    return this.#parts.evaluator.wantsRecord(now);
  }

  extend(member: NodeId, extension: Extension): void {
    this.#turn = this.#newTurn(member);
    this.#extendLater(this.#turn, extension);
  }

  afterDrain(): boolean {
    const turn = this.#turn;
    if (turn?.member === this.#state.self.id) this.#parts.queue.batcher.onSliceEnded(this.#isOwnSliceOver);
    if (turn?.member === this.#state.self.id && (!this.#isOwnSliceOver || this.#isOver(turn)))
      this.#turn = null;
    this.#isOwnSliceOver = false;
    this.#serveWaiting();
    return this.isBusy || this.#turn !== null;
  }

  get #isFollowersTurn(): boolean {
    return this.#turn !== null && this.#turn.member !== this.#state.self.id;
  }

  /** Only the member whose calls wait for a schema is held up. Afterwards it lines up behind the others. */
  #awaitsSchemas(member: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): boolean {
    if (!this.#validating.has(member)) {
      const settled = this.#parts.evaluator.prepare(member, proposals);
      if (settled === null) return false;
      void settled.then(() => this.#onSchemasSettled(member));
    }
    this.#validating.set(member, batch);
    return true;
  }

  #onSchemasSettled(member: NodeId): void {
    const batch = this.#validating.get(member);
    this.#validating.delete(member);
    if (batch === undefined || this.#actions.isOver()) return;
    // The leader's own commands stay in its queue, which every drain offers.
    if (member !== this.#state.self.id) this.#waiting.set(member, batch);
    this.#actions.schedule(this);
    this.#actions.wake();
  }

  #extendLater(turn: Turn, extension: Extension): void {
    const { evaluator, agreement } = this.#parts;
    const { lastIndex } = this.#state.log;
    const { term } = this.#state.hardState;
    evaluator.slices.later(() => {
      if (this.#actions.isOver()) return;
      const isAdjacent = this.#state.hardState.term === term && this.#state.log.lastIndex === lastIndex;
      // Timers fire only after a time record, so a backlog of them ends the turn.
      this.isExtending =
        isAdjacent && !this.#isOver(turn) && !agreement.holdsProposals && !evaluator.hasDueTimer;
      const hasMore = this.isExtending && extension.append();
      this.isExtending = false;
      if (hasMore) return this.#extendLater(turn, extension);
      this.#turn = null;
      extension.end();
      this.#actions.schedule(this);
      this.#actions.wake();
      this.#serveWaiting();
    });
  }

  #serveWaiting(): void {
    for (const [member, batch] of this.#waiting) {
      if (this.#turn !== null || this.isBusy) return;
      this.#waiting.delete(member);
      if (member !== this.#state.self.id) batch.release(batch.take());
      else {
        // The leader's own commands stay in its queue, which every drain offers.
        this.#turn = this.#newTurn(member);
        this.#actions.wake();
      }
    }
  }

  #newTurn(member: NodeId): Turn {
    const { options, log } = this.#state;
    const endsAt = this.#clock.now() + options.electionTimeoutMaxMs / TURNS_PER_ELECTION_TIMEOUT;
    return { member, endsAt, endIndex: log.lastIndex + TURN_ENTRIES_MAX };
  }

  #isOver({ endsAt, endIndex }: Turn): boolean {
    return this.#clock.now() >= endsAt || this.#state.log.lastIndex >= endIndex;
  }
}
