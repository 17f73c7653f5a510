import { OutcomeUnknown } from '../../../common/errors.ts';
import { sameRequest } from '../../../common/requests/request.ts';
import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import { type ReplicaId, type RequestId, sameMember } from '../../../raft/identity.ts';
import type { Term } from '../../../raft/log/entry.ts';
import type { Message, ProposalsRefused, ProposeAnswer } from '../../../raft/message.ts';
import type { RaftState } from '../../../raft/state.ts';
import { leaderOf } from '../../base/leader.ts';
import { OFFER_AGAIN } from '../../base/leader-stage.ts';
import type { Negotiation } from '../../negotiation/negotiation.ts';
import type { OutgoingProposals } from '../outgoing-proposals.ts';
import { overloadedAt } from '../proposal-refusal.ts';
import type { QueuedProposal } from '../queued-proposal.ts';
import type { FirstRefused } from './first-refused.ts';
import { inTransitMs } from './hand-over.ts';
import { encodePriorityRequest, PRIORITY_TOPIC } from './priority-request.ts';

/** A forwarding request that the leader has not answered yet. */
interface InFlightRequest {
  readonly requestId: RequestId;
  readonly to: ReplicaId;
  readonly term: Term;
  readonly proposals: readonly QueuedProposal[];
  /**
   * True if the next message to the leader must carry this request's proposals, instead of only asking about
   * them. That is so for the first message, and after the leader answered that it never received them.
   */
  isLost: boolean;
  /** The core's `leaderHeardAt` before the leader had a successor. */
  leaderHeardAt: number | null;
  /** When the request fails. Null until the leader has a successor. */
  givesUpAt: number | null;
}

export interface ForwarderActions {
  send(to: ReplicaId, message: Message): void;
  /** Schedules a call to `afterDrain` at the end of this event-loop turn. */
  wake(): void;
}

/**
 * The follower's side of proposal forwarding. It sends proposals to the leader, and registers their callers
 * under the log position that the leader reports. From then on they are handled like local proposals (see
 * `PendingRequests`).
 *
 * One request is in flight at a time, and proposals made in the meantime go into the next request. Entries
 * of one priority are therefore appended in call order, and the leader needs to remember only the last request
 * of each member. Until a request is answered, the follower asks about it once per heartbeat interval, and resends it
 * if it was lost.
 *
 * - **The leader changes.** The old leader may never answer, so the outcome of the in-flight request is
 *   unknown once a new leader is known. Until then the old leader is still asked. If it only stepped down, it
 *   reports either the log position or that it never appended the proposals, which then go to the next
 *   leader. A leader that has handed over is known to be running, so its answer is awaited a little longer.
 * - **An answer is late.** If its request is no longer in flight, it is ignored. If its entries were already
 *   applied here, the results come from `PendingRequests`, which caches recent results while a request is in
 *   flight.
 * - **This replica restarts.** Request ids include the boot number, so an answer to an earlier boot's request
 *   never matches.
 */
export class Forwarder {
  readonly #state: RaftState;
  readonly #outgoing: OutgoingProposals;
  readonly #negotiation: Negotiation;
  readonly #actions: ForwarderActions;
  #inFlight: InFlightRequest | null = null;
  readonly #clock: Clock;
  #lastSequence = 0;
  /** Whether the leader has just deferred a batch of normal priority. High-priority proposals skip the pause after that. */
  #isNormalRefused = false;
  /** The term to whose leader proposals go, and whether that leader has answered that it no longer leads. */
  #leader: { readonly term: Term; readonly isDeposed: boolean } = { term: 0, isDeposed: false };
  /** The retry timer, which runs while the forwarder awaits an answer or pauses before resending. */
  readonly #timer: Timer;

  constructor(
    state: RaftState,
    clock: Clock,
    outgoing: OutgoingProposals,
    negotiation: Negotiation,
    actions: ForwarderActions,
  ) {
    this.#timer = new Timer(clock);
    this.#clock = clock;
    this.#state = state;
    this.#outgoing = outgoing;
    this.#negotiation = negotiation;
    this.#actions = actions;
  }

  get hasWork(): boolean {
    return this.#inFlight !== null || this.#outgoing.waiting.length > 0;
  }

  /** Reacts to leader changes and forwards waiting proposals. Called after each batch of effects while it has work. */
  afterDrain(): void {
    if (!this.hasWork) return;
    const { term } = this.#state.hardState;
    const leader = leaderOf(this.#state);
    if (this.#inFlight !== null)
      this.#watchLeader(this.#inFlight, this.#inFlight.term !== term && leader !== null);
    if (this.#outgoing.waiting.length === 0) return;
    if (leader === null || this.#state.role === 'leader') {
      this.#outgoing.returnToQueue();
      return;
    }
    if (this.#leader.term !== term) {
      this.#leader = { term, isDeposed: false };
      if (this.#inFlight === null) this.#timer.stop();
    }
    const overtakes = this.#isNormalRefused && this.#outgoing.waiting.hasHighPriority;
    if ((!this.#timer.isRunning || overtakes) && !this.#leader.isDeposed) this.#forwardNext();
  }

  /** Gives up on a request once its leader has a successor, and cannot be expected to answer any more. */
  #watchLeader(inFlight: InFlightRequest, hasSuccessor: boolean): void {
    const { now, leaderHeardAt, options } = this.#state;
    if (!hasSuccessor) {
      inFlight.leaderHeardAt = leaderHeardAt;
      return;
    }
    // A failed leader is replaced only after a report of its loss, or an election timeout of silence. Its followers
    // must not wait, because their later proposals wait with them.
    const hasHandedOver =
      inFlight.leaderHeardAt !== null && now - inFlight.leaderHeardAt < options.electionTimeoutMinMs;
    inFlight.givesUpAt ??= this.#clock.now() + (hasHandedOver ? inTransitMs(options) : 0);
    if (this.#clock.now() < inFlight.givesUpAt) return;
    this.#failAsUnknown(
      'leader-lost',
      `${inFlight.to.id} is no longer the leader, and never confirmed the command`,
    );
  }

  /** @param count - How many of the proposals the leader has accepted, if not all. */
  onAnswer(from: ReplicaId, answer: ProposeAnswer, count?: number, wanted?: number): void {
    const inFlight = this.#answeredBy(from, answer.requestId);
    if (inFlight === null) return;
    if (!answer.accepted && answer.reason === 'not-received') {
      inFlight.isLost = true;
      return;
    }
    this.#settle(() => {
      if (answer.accepted) this.#outgoing.appended(inFlight.proposals, answer.first, count, wanted);
      else this.#onRefused(inFlight, answer);
    });
  }

  onFirstRefused(from: ReplicaId, { requestId, refusal }: FirstRefused): void {
    const inFlight = this.#answeredBy(from, requestId);
    if (inFlight === null) return;
    this.#settle(() => {
      this.#outgoing.waiting.addFirst(inFlight.proposals.slice(1));
      inFlight.proposals[0]?.request.fail(refusal);
    });
  }

  /** Returns the request in flight, unless the answer is for another. */
  #answeredBy(from: ReplicaId, requestId: RequestId): InFlightRequest | null {
    const inFlight = this.#inFlight;
    return inFlight && sameRequest(inFlight.requestId, requestId) && sameMember(inFlight.to, from)
      ? inFlight
      : null;
  }

  /** Ends the request in flight. `passOn` decides what becomes of its proposals. */
  #settle(passOn: () => void): void {
    this.#inFlight = null;
    this.#timer.stop();
    passOn();
    this.#outgoing.settled();
    this.#actions.wake();
  }

  /**
   * Stops forwarding when the storage closes or fails. The in-flight proposals fail with `OutcomeUnknown`.
   */
  stop(): void {
    this.#timer.stop();
    if (this.#inFlight !== null) {
      this.#failAsUnknown(
        'stopped',
        `this replica stopped or reopened its storage before ${this.#inFlight.to.id} confirmed the forwarded command`,
      );
    }
    this.#outgoing.returnToQueue();
  }

  #forwardNext(): void {
    const { hardState, owed, stall, self } = this.#state;
    const to = owed.acknowledgement?.leader;
    this.#isNormalRefused = false;
    if (to === undefined) return;
    if (stall.diskNearlyFull) {
      // Refuse instead of forwarding: the leader would commit the command, but with a nearly full disk this
      // replica could not store and apply it to get the result.
      this.#outgoing.refuse(overloadedAt(null, 'disk-nearly-full'));
      return;
    }
    const proposals = this.#outgoing.next();
    if (proposals.length === 0) return;
    this.#lastSequence += 1;
    this.#inFlight = {
      requestId: { boot: self.boot, sequence: this.#lastSequence },
      to,
      term: hardState.term,
      proposals,
      isLost: true,
      leaderHeardAt: this.#state.leaderHeardAt,
      givesUpAt: null,
    };
    this.#sendInFlight(this.#inFlight);
    this.#arm();
  }

  #sendInFlight(inFlight: InFlightRequest): void {
    const { requestId, to, term } = inFlight;
    const proposals = inFlight.isLost
      ? inFlight.proposals.map(({ kind, payload }) => ({ kind, payload }))
      : [];
    const isHighPriority = inFlight.isLost && inFlight.proposals[0]?.isHighPriority === true;
    inFlight.isLost = false;
    const request = { kind: 'ProposeRequest', requestId, leaderTerm: term, proposals } as const;
    if (isHighPriority) this.#negotiation.send(to, PRIORITY_TOPIC, encodePriorityRequest(request));
    else this.#actions.send(to, request);
  }

  #onRefused({ to, term, proposals }: InFlightRequest, { reason }: ProposalsRefused): void {
    // The refusal of a former leader must not keep the proposals from its successor.
    const isCurrent = term === this.#leader.term;
    if (reason === 'not-leader') {
      if (isCurrent) this.#leader = { ...this.#leader, isDeposed: true };
      this.#outgoing.waiting.addFirst(proposals);
    } else if (reason === OFFER_AGAIN.reason) {
      this.#outgoing.waiting.addFirst(proposals);
      if (!isCurrent) return;
      this.#isNormalRefused = proposals[0]?.isHighPriority === false;
      this.#arm();
    } else if (reason !== 'not-received') {
      for (const { request } of proposals) request.fail(overloadedAt(to.id, reason));
    }
  }

  #failAsUnknown(reason: OutcomeUnknown['reason'], why: string): void {
    const proposals = this.#inFlight?.proposals ?? [];
    this.#inFlight = null;
    this.#timer.stop();
    this.#outgoing.settled();
    for (const { request } of proposals) {
      request.fail(new OutcomeUnknown(`the command may or may not be applied: ${why}`, { reason }));
    }
  }

  #arm(): void {
    this.#timer.start(this.#state.options.heartbeatIntervalMs, () => {
      if (this.#inFlight === null) {
        this.#actions.wake();
        return;
      }
      if (this.#inFlight.givesUpAt !== null) this.#actions.wake();
      this.#sendInFlight(this.#inFlight);
      this.#arm();
    });
  }
}
