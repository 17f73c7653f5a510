import type { WeightLimit } from '../../../common/requests/weight-limit.ts';
import type { Clock } from '../../../platform/clock.ts';
import { envelopeOf } from '../../../raft/context.ts';
import type { ReplicaId } from '../../../raft/identity.ts';
import type { Envelope, Message } from '../../../raft/message.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { Boot, BootActions } from '../../base/boot.ts';
import { type BootService, Change } from '../../base/service.ts';
import type { Negotiation } from '../../negotiation/negotiation.ts';
import type { LeaderStages } from '../leader-stages.ts';
import type { OutgoingProposals } from '../outgoing-proposals.ts';
import type { ProposalGate } from '../proposal-gate.ts';
import { encodeFirstRefused, FIRST_REFUSED_TOPIC, parseFirstRefused } from './first-refused.ts';
import { ForwardedProposals } from './forwarded-proposals.ts';
import { Forwarder } from './forwarder.ts';
import { inTransitMs } from './hand-over.ts';
import { encodePartialAnswer, PARTIAL_TOPIC, parsePartialAnswer } from './partial-answer.ts';
import { PRIORITY_TOPIC, parsePriorityRequest } from './priority-request.ts';

interface ForwardingParts {
  readonly negotiation: Negotiation;
  readonly gate: ProposalGate;
  readonly stages: LeaderStages;
  readonly weights: WeightLimit | null;
}

/**
 * Proposal forwarding for one opening of the storage. As a follower it forwards local proposals to the
 * leader, and as the leader it accepts the proposals of other replicas.
 */
export class Forwarding implements BootService {
  readonly watches = Change.cluster;
  readonly receives = ['ProposeRequest', 'ProposeAnswer'] as const;
  readonly #boot: Boot;
  readonly #actions: BootActions;
  readonly #forwarder: Forwarder;
  readonly #forwarded: ForwardedProposals;
  readonly #clock: Clock;
  /** When this replica last stopped leading. It is infinite while it leads. */
  #ledUntil = Number.NEGATIVE_INFINITY;

  constructor(
    boot: Boot,
    clock: Clock,
    outgoing: OutgoingProposals,
    { negotiation, gate, stages, weights }: ForwardingParts,
    actions: BootActions,
  ) {
    const { state } = boot.core;
    const send = (to: ReplicaId, message: Message): void => this.#send(to, message);
    this.#boot = boot;
    this.#clock = clock;
    this.#actions = actions;
    this.#forwarder = new Forwarder(state, clock, outgoing, negotiation, { send, wake: actions.wake });
    this.#forwarded = new ForwardedProposals(state, {
      send: (to, answer) => {
        if ('refusal' in answer) negotiation.send(to, FIRST_REFUSED_TOPIC, encodeFirstRefused(answer));
        else if ('count' in answer) negotiation.send(to, PARTIAL_TOPIC, encodePartialAnswer(answer));
        else send(to, answer);
      },
      weights,
      gate,
      stages,
      propose: (proposals, forwardedBy, isHighPriority) => {
        stages.stampBefore(proposals);
        let result: ReturnType<Raft['propose']> | null = null;
        actions.input((now) => {
          result = stages.append(now, proposals, isHighPriority, forwardedBy);
        });
        return result;
      },
    });
    negotiation.handle(PRIORITY_TOPIC, (from, body) => {
      const request = parsePriorityRequest(body);
      if (request !== null) this.#forwarded.receive(from, request, true);
    });
    negotiation.handle(PARTIAL_TOPIC, (from, body) => {
      const answer = parsePartialAnswer(body);
      if (answer !== null) this.#forwarder.onAnswer(from, answer, answer.count, answer.wanted);
    });
    negotiation.handle(FIRST_REFUSED_TOPIC, (from, body) => {
      const answer = parseFirstRefused(body);
      if (answer !== null) this.#forwarder.onFirstRefused(from, answer);
    });
  }

  /**
   * Whether a new leader must not append its own proposals yet. It has forwarded earlier ones to its predecessor, which may
   * return them, and they must keep their place.
   */
  get pausesProposals(): boolean {
    return this.#boot.core.state.role === 'leader' && this.#forwarder.hasWork;
  }

  /**
   * Returns for how long requests that were forwarded to this replica as the leader may still arrive.
   *
   * @param areExpected - Whether members are likely to forward, even if none has yet.
   */
  remainingInTransitMs(areExpected: boolean): number {
    if (!areExpected && !this.#forwarded.hasReceived) return 0;
    const limitMs = inTransitMs(this.#boot.core.state.options);
    return Math.max(0, Math.min(limitMs, this.#ledUntil + limitMs - this.#clock.now()));
  }

  afterDrain({ role }: RaftState): boolean {
    if (role === 'leader') this.#ledUntil = Number.POSITIVE_INFINITY;
    else if (this.#ledUntil === Number.POSITIVE_INFINITY) this.#ledUntil = this.#clock.now();
    this.#forwarded.trackTerm();
    this.#forwarder.afterDrain();
    return this.#forwarder.hasWork;
  }

  stop(): void {
    this.#forwarder.stop();
  }

  /** @returns true, because no other component needs these kinds of message. */
  receive(envelope: Envelope): boolean {
    const { from, message } = envelope;
    if (!this.#isForThisReplica(envelope)) return true;
    if (message.kind === 'ProposeRequest') this.#forwarded.receive(from, message);
    else if (message.kind === 'ProposeAnswer') this.#forwarder.onAnswer(from, message);
    return true;
  }

  #isForThisReplica({ clusterId, group, to }: Envelope): boolean {
    const { state } = this.#boot.core;
    const { self } = state;
    const isOfCluster = clusterId !== null && clusterId === state.clusterId && group === state.group;
    return isOfCluster && to.id === self.id && to.incarnation === self.incarnation;
  }

  #send(to: ReplicaId, message: Message): void {
    this.#actions.send(envelopeOf(this.#boot.core.state, to, message));
  }
}
