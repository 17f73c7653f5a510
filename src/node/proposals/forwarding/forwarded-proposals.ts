import type { WeightLimit } from '../../../common/requests/weight-limit.ts';
import type { ReplicaId, RequestId } from '../../../raft/identity.ts';
import { keyOf, type MemberKey } from '../../../raft/identity.ts';
import type { Term } from '../../../raft/log/entry.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';
import { isMember } from '../../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../../raft/membership/membership.ts';
import type { ProposalsRefused, ProposeAnswer, ProposeRequest } from '../../../raft/message.ts';
import type { RaftState } from '../../../raft/state.ts';
import { type Appended, OFFER_AGAIN } from '../../base/leader-stage.ts';
import type { LeaderStages } from '../leader-stages.ts';
import type { ProposalGate } from '../proposal-gate.ts';
import { refusalOfWeight } from '../proposal-weight.ts';
import type { FirstRefused } from './first-refused.ts';
import type { PartialAnswer } from './partial-answer.ts';

type Answer = ProposeAnswer | PartialAnswer | FirstRefused;

/** A request that has passed the gate or a plugin's stage may have lost the proposals at its end. */
type Request = ProposeRequest & { readonly isReleased?: boolean; readonly isCut?: boolean };

export interface ForwardedProposalsActions {
  /**
   * Passes forwarded proposals to the Raft core, which applies the same limits as for local ones. Returns
   * null if the core has stopped.
   */
  propose(
    proposals: readonly CommandProposal[],
    forwardedBy: ReplicaId,
    isHighPriority: boolean,
  ): Appended | null;
  send(to: ReplicaId, answer: Answer): void;
  readonly weights: WeightLimit | null;
  readonly gate: Pick<ProposalGate, 'admit'>;
  readonly stages: Pick<LeaderStages, 'offer' | 'extend'>;
}

/**
 * The leader's side of proposal forwarding. It proposes each forwarded request at most once, and immediately
 * answers with the log position. The sender learns the final outcome from the log itself.
 *
 * Messages can be lost, duplicated or delayed. Each member has one request in flight at a time, so one answer
 * is cached per member:
 *
 * - A repeated request gets the same answer, even a refusal, because the sender may already have reported to
 *   its callers that nothing was proposed.
 * - An older request, or one from an earlier boot of the sender, is a delayed duplicate and is ignored.
 * - A request for a term that this replica no longer leads is refused permanently, because it never leads
 *   that term again. The answers are cached until it leads another term, so that a sender that missed one can
 *   still learn the position.
 * - A request for any other term gets no answer, because this replica may have led that term before a
 *   restart. The sender gives up when it learns of the next leader.
 */
export class ForwardedProposals {
  /** Whether any request has arrived since the storage was opened. */
  hasReceived = false;
  readonly #state: RaftState;
  readonly #actions: ForwardedProposalsActions;
  /** The latest term in which this replica was the leader since its storage was last opened. */
  #term: Term = 0;
  readonly #lastAnswers = new Map<MemberKey, Answer>();
  /** The gate's latest verdict for each member, which repeats a request that waits in a plugin's stage. */
  readonly #admitted = new Map<MemberKey, { readonly requestId: RequestId; readonly count: number }>();
  /** The member whose request is partly appended. Its messages are ignored until the answer is complete. */
  #extended: MemberKey | null = null;

  constructor(state: RaftState, actions: ForwardedProposalsActions) {
    this.#state = state;
    this.#actions = actions;
  }

  /**
   * Clears the cached answers to forwarded proposals when this replica becomes the leader of a new term.
   * Called after every change of the role, so that no such term is missed.
   */
  trackTerm(): void {
    const { role, hardState } = this.#state;
    if (role !== 'leader' || hardState.term === this.#term) return;
    this.#term = hardState.term;
    this.#lastAnswers.clear();
    this.#admitted.clear();
  }

  receive(from: ReplicaId, request: Request, isHighPriority = false): void {
    this.hasReceived = true;
    this.trackTerm();
    if (request.leaderTerm !== this.#term || !isMember(currentConfiguration(this.#state), from)) return;
    if (keyOf(from) === this.#extended) return;
    const last = this.#lastAnswers.get(keyOf(from));
    const age = last === undefined ? 1 : compare(request.requestId, last.requestId);
    if (age < 0) return;
    const answer = age === 0 && last !== undefined ? last : this.#answerTo(from, request, isHighPriority);
    if (answer === null) return;
    if (!isProvisional(answer)) this.#lastAnswers.set(keyOf(from), answer);
    this.#actions.send(from, answer);
  }

  #answerTo(from: ReplicaId, request: Request, isHighPriority: boolean): Answer | null {
    const { requestId, proposals: offered } = request;
    const refused = { kind: 'ProposeAnswer', requestId, accepted: false } as const;
    if (this.#state.role !== 'leader') return { ...refused, reason: 'not-leader' };
    if (offered.length === 0) return { ...refused, reason: 'not-received' };
    const deferred = { ...refused, ...OFFER_AGAIN };
    const admitted = isHighPriority || request.isReleased ? offered.length : this.#admit(from, request);
    if (admitted === 0) return deferred;
    const proposals = this.#fitting(request, admitted);
    if ('requestId' in proposals) return proposals;
    const count = proposals.length;
    const stage = this.#actions.stages.offer(from.id, proposals, {
      take: () => proposals,
      release: (released) =>
        this.receive(
          from,
          { ...request, proposals: released, isReleased: true, isCut: released.length < offered.length },
          isHighPriority,
        ),
    });
    // To the sender, a request that waits in a plugin's stage is like one that the network has delayed.
    if (stage !== 'passed') return stage === 'paused' ? deferred : null;
    const result = this.#actions.propose(proposals, from, isHighPriority);
    if (result === null) return null;
    if (!result.accepted) return { ...refused, reason: reasonOf(result) };
    const first = { index: result.from, term: result.term };
    const answer = { kind: 'ProposeAnswer', requestId, accepted: true, first } as const;
    const isCut = count < offered.length || request.isCut;
    if (!result.left) return isCut ? { ...answer, count } : answer;
    this.#extend(from, { ...answer, count: count - result.left }, proposals, isHighPriority);
    return null;
  }

  /**
   * Returns the admitted proposals within the weight limit, or the answer to a request that cannot proceed.
   *
   * A proposal above the limit fails alone. The batch ends before that proposal, which is refused once it is the first of a
   * request.
   */
  #fitting(request: Request, admitted: number): readonly CommandProposal[] | Answer {
    const { requestId } = request;
    const proposals = request.proposals.slice(0, admitted);
    if (request.isReleased) return proposals;
    for (const [position, proposal] of proposals.entries()) {
      const refusal = refusalOfWeight(proposal, this.#actions.weights);
      if (refusal === null) continue;
      return position > 0 ? proposals.slice(0, position) : { requestId, refusal };
    }
    return proposals;
  }

  /** Only a leader with `replicate: 'writes'` does this. */
  #extend(
    from: ReplicaId,
    begun: PartialAnswer,
    proposals: readonly CommandProposal[],
    isHighPriority: boolean,
  ): void {
    let { count } = begun;
    this.#extended = keyOf(from);
    this.#actions.stages.extend(from.id, {
      append: () => {
        const result = this.#actions.propose(proposals.slice(count), from, isHighPriority);
        if (!result?.accepted) return false;
        count = proposals.length - (result.left ?? 0);
        return count < proposals.length;
      },
      end: (wanted) => {
        const answer = { ...begun, count, wanted };
        this.#extended = null;
        if (begun.first.term === this.#term) this.#lastAnswers.set(keyOf(from), answer);
        this.#actions.send(from, answer);
      },
    });
  }

  #admit(from: ReplicaId, { requestId, proposals }: Request): number {
    const last = this.#admitted.get(keyOf(from));
    if (last !== undefined && compare(last.requestId, requestId) === 0) return last.count;
    const count = this.#actions.gate.admit(from.id, proposals.length);
    this.#admitted.set(keyOf(from), { requestId, count });
    return count;
  }
}

/**
 * Returns true for a `not-received` answer, which tells a follower that its forwarded proposals have not
 * arrived. The leader must not cache that answer, because they may still arrive.
 */
function isProvisional(answer: Answer): boolean {
  return 'accepted' in answer && !answer.accepted && answer.reason === 'not-received';
}

function reasonOf(refused: Extract<Appended, { readonly accepted: false }>): ProposalsRefused['reason'] {
  return refused.reason === 'overloaded' ? refused.bound : refused.reason;
}

function compare(a: RequestId, b: RequestId): number {
  return a.boot - b.boot || a.sequence - b.sequence;
}
