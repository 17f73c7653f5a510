import type { Clock, TimerHandle } from '../../doors/clock.ts';
import { type ReplicaId, type RequestId, sameMember } from '../../raft/identity.ts';
import type { Term } from '../../raft/log/entry.ts';
import type { Message, ProposalsRefused, ProposeAnswer, RepairAnswer } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { NotLeader, OutcomeUnknown } from '../errors.ts';
import { leaderOf } from '../observing/status.ts';
import type { OutgoingProposals } from '../requests/outgoing-proposals.ts';
import { overloadedAt } from '../requests/proposal-refusal.ts';
import type { QueuedProposal } from '../requests/queued-proposal.ts';
import { askWhetherItTakesProposals, whatItSaid } from './understanding.ts';

/** A request under way. */
interface Handed {
  readonly requestId: RequestId;
  readonly to: ReplicaId;
  readonly term: Term;
  readonly proposals: readonly QueuedProposal[];
  /** The leader has heard of it, and lacks it. */
  isLost: boolean;
}

export interface ForwarderActions {
  send(to: ReplicaId, message: Message): void;
  /** At the end of this turn `look` is called. */
  wake(): void;
}

/**
 * The side of a replica that does not lead: hands proposals to the leader, and files whoever waits for them under the place
 * that the leader names. From there on it is as if they had been proposed here (`PendingRequests`).
 *
 * One request is under way at a time, and what is proposed meanwhile goes with the next one: so entries stand in the log in
 * the order of their calls, and the leader need remember no more than the last of each member. Until it is answered, the
 * leader is asked in each interval of heartbeats what became of it, and what was lost is sent again.
 *
 * - **The leader changes.** Whoever is gone answers no more, so once another leads, the outcome of what is under way is
 *   unknown. Until then the former one is still asked: if it only stepped down, it says where the proposals stand, or that
 *   it never proposed them; then they go to the next leader.
 * - **An answer comes late.** Its request is not under way any more, and it means nothing. One that comes after its entry was
 *   applied here finds the result in `PendingRequests`, which keeps some for as long as a request is under way.
 * - **This replica is started again.** Its boot stands in the id of each request, so no answer is taken for that of another.
 */
export class Forwarder {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #outgoing: OutgoingProposals;
  readonly #actions: ForwarderActions;
  #handed: Handed | null = null;
  #lastSequence = 0;
  /** What is known of the leader of this term. `null`: it was not asked yet, or has not answered. */
  #leader: { readonly term: Term; readonly takes: boolean | null; readonly isDeposed: boolean } =
    unknownIn(0);
  /** Until an answer comes, or is asked for again. */
  #timer: TimerHandle | null = null;

  constructor(state: RaftState, clock: Clock, outgoing: OutgoingProposals, actions: ForwarderActions) {
    this.#state = state;
    this.#clock = clock;
    this.#outgoing = outgoing;
    this.#actions = actions;
  }

  /** Called after every drain. */
  look(): void {
    if (this.#handed === null && this.#outgoing.isEmpty) return;
    const { term } = this.#state.hardState;
    const leader = leaderOf(this.#state);
    if (this.#handed !== null && this.#handed.term !== term && leader !== null) {
      this.#leaveInDoubt(`${this.#handed.to.id} leads no more, and has not said whether it took it`);
    }
    if (this.#outgoing.isEmpty) return;
    if (leader === null || this.#state.role === 'leader') {
      this.#outgoing.giveBack();
      return;
    }
    if (this.#leader.term !== term) {
      this.#leader = unknownIn(term);
      if (this.#handed === null) this.#disarm();
    }
    if (this.#timer === null && !this.#leader.isDeposed) this.#handNext();
  }

  onAnswer(from: ReplicaId, answer: ProposeAnswer): void {
    const handed = this.#handed;
    if (handed === null || !isSame(handed.requestId, answer.requestId) || !sameMember(handed.to, from))
      return;
    if (!answer.accepted && answer.reason === 'not-received') {
      handed.isLost = true;
      return;
    }
    this.#handed = null;
    this.#disarm();
    if (answer.accepted) this.#outgoing.appended(handed.proposals, answer.first);
    else this.#onRefused(handed, answer);
    this.#outgoing.settled();
    this.#actions.wake();
  }

  /** @returns whether it answered a question of this object. */
  onRepairAnswer(from: ReplicaId, answer: RepairAnswer): boolean {
    const said = whatItSaid(answer);
    if (said === null) return false;
    const { hardState, leader } = this.#state;
    const isOfLeader = leader !== null && sameMember(leader, from) && said.term === hardState.term;
    if (isOfLeader && this.#leader.term === said.term && this.#leader.takes === null) {
      this.#leader = { ...this.#leader, takes: said.takes };
      if (this.#handed === null) this.#disarm();
      this.#actions.wake();
    }
    return true;
  }

  /** The boot has ended. */
  stop(): void {
    this.#disarm();
    if (this.#handed !== null) {
      this.#leaveInDoubt(`this replica left off before ${this.#handed.to.id} said whether it took it`);
    }
    this.#outgoing.giveBack();
  }

  #handNext(): void {
    const { hardState, owed, stall, self } = this.#state;
    const to = owed.acknowledgement?.leader;
    if (to === undefined) return;
    if (stall.diskNearlyFull) {
      // It would be committed, and never applied here.
      this.#outgoing.refuse(overloadedAt(null, 'disk-nearly-full'));
      return;
    }
    if (this.#leader.takes === false) {
      this.#outgoing.refuse(new NotLeader(leaderOf(this.#state)));
      return;
    }
    if (this.#leader.takes === null) {
      this.#actions.send(to, askWhetherItTakesProposals(hardState.term));
    } else {
      const proposals = this.#outgoing.next();
      if (proposals.length === 0) return;
      this.#lastSequence += 1;
      const requestId = { boot: self.boot, sequence: this.#lastSequence };
      this.#handed = { requestId, to, term: hardState.term, proposals, isLost: true };
      this.#sendHanded(this.#handed);
    }
    this.#arm();
  }

  #sendHanded(handed: Handed): void {
    const { requestId, to, term } = handed;
    const proposals = handed.isLost ? handed.proposals.map(({ kind, payload }) => ({ kind, payload })) : [];
    handed.isLost = false;
    this.#actions.send(to, { kind: 'ProposeRequest', requestId, leaderTerm: term, proposals });
  }

  #onRefused({ to, proposals }: Handed, { reason }: ProposalsRefused): void {
    if (reason === 'not-leader') {
      this.#leader = { ...this.#leader, isDeposed: true };
      this.#outgoing.putBack(proposals);
    } else if (reason === 'transferring-leadership') {
      this.#outgoing.putBack(proposals);
      this.#arm();
    } else if (reason !== 'not-received') {
      for (const { request } of proposals) request.fail(overloadedAt(to.id, reason));
    }
  }

  #leaveInDoubt(why: string): void {
    const proposals = this.#handed?.proposals ?? [];
    this.#handed = null;
    this.#disarm();
    this.#outgoing.settled();
    for (const { request } of proposals) {
      request.fail(new OutcomeUnknown(`the command may or may not be applied: ${why}`));
    }
  }

  #arm(): void {
    this.#timer = this.#clock.setTimer(this.#state.options.heartbeatIntervalMs, () => {
      this.#timer = null;
      if (this.#handed === null) {
        this.#actions.wake();
        return;
      }
      this.#sendHanded(this.#handed);
      this.#arm();
    });
  }

  #disarm(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

const unknownIn = (term: Term) => ({ term, takes: null, isDeposed: false });

const isSame = (a: RequestId, b: RequestId): boolean => a.boot === b.boot && a.sequence === b.sequence;
