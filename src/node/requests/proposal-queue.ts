import type { Clock } from '../../doors/clock.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { Proposal, ProposeResult } from '../../raft/raft.ts';
import { NotLeader, OutcomeUnknown, Overloaded } from '../errors.ts';
import { channels, type ProposeMessage } from '../observing/channels.ts';
import type { Instruments } from '../observing/instruments.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import { AwaitingCaller, type Caller, tell } from './caller.ts';
import { CommonTimer } from './common-timer.ts';
import { OutgoingProposals } from './outgoing-proposals.ts';
import type { PendingRequests } from './pending-requests.ts';
import { CountedProposal, ownProposal, type ProposalTally } from './proposal-tally.ts';
import { batchLength, type QueuedProposal } from './queued-proposal.ts';
import {
  type GiveUp,
  giveUpProposal,
  type ProposeOptions,
  Request,
  type RequestOptions,
  refusalOf,
} from './request.ts';

export interface ProposalLimits {
  readonly timeoutMs: number;
  /** Requests that wait for their outcome. */
  readonly pendingMax: number;
  /** Bytes of commands queued at a time; one command always fits. */
  readonly queuedBytesMax: number;
  /** Bytes that the commands handed to the core at a time will take in memory; one command always fits. */
  readonly batchBytesMax: number;
  /** Whether proposals go to the leader, where a call does not say. Default: they do not. */
  readonly forward?: boolean | undefined;
}

type Refused = Extract<ProposeResult, { readonly accepted: false }>;
type Proposed = Pick<QueuedProposal, 'kind' | 'payload' | 'message'>;

/** Proposals of one turn of the event loop, handed to the core as one batch at its end. */
export class ProposalQueue<Result> {
  /** Those that another replica is to propose. */
  readonly outgoing: OutgoingProposals;
  readonly #timers: CommonTimer;
  readonly #limits: ProposalLimits;
  readonly #pending: PendingRequests;
  readonly #instruments: Instruments;
  readonly #tally: ProposalTally;
  #proposals: QueuedProposal[] = [];
  #queuedBytes = 0;

  /** @param whyWaits - what keeps proposals from being committed at present, for the error of one that gives up; null: not known. */
  constructor(
    clock: Clock,
    limits: ProposalLimits,
    pending: PendingRequests,
    instruments: Instruments,
    whyWaits: () => string | null = () => null,
  ) {
    this.#timers = new CommonTimer(clock, limits.timeoutMs);
    this.#limits = limits;
    this.#pending = pending;
    this.#instruments = instruments;
    const giveUp: GiveUp = (inLog, why, cause) => {
      const reason = whyWaits();
      return giveUpProposal(inLog, reason === null ? why : `${why}; ${reason}`, cause);
    };
    this.#tally = { unsettled: 0, instruments, giveUp };
    this.outgoing = new OutgoingProposals(limits.batchBytesMax, pending, instruments, (proposals) =>
      this.#takeBack(proposals),
    );
  }

  /** Requests of this process that wait for their outcome. */
  get unsettled(): number {
    return this.#tally.unsettled;
  }

  propose(payload: Uint8Array, options: ProposeOptions): Promise<Result> {
    const result = channels.propose.hasSubscribers
      ? this.#traced('command', payload, options)
      : this.#awaited({ kind: 'command', payload, message: null }, options);
    return result as Promise<Result>;
  }

  /** Of the sessions of clients. The caller hears what became of it; of a refusal before this returns. */
  proposeSession(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    if (channels.propose.hasSubscribers) tell(caller, this.#traced('session', payload, options));
    else this.#propose({ kind: 'session', payload, message: null }, options, caller);
  }

  /** This replica's own, which nobody waits for: it is no request, and neither counted nor traced as one. */
  proposeStamp(payload: Uint8Array): void {
    if (this.#refusal({}) !== null || this.#refuseBytes(payload.length) !== null) return;
    const request = new Request(this.#timers, this.#limits, ownProposal(this.#tally));
    this.#enqueue({ kind: 'session', payload, waits: false, forwards: false, message: null, request });
  }

  #traced(kind: QueuedProposal['kind'], payload: Uint8Array, options: ProposeOptions): Promise<unknown> {
    const { id, group } = this.#instruments.node;
    const message: ProposeMessage = { id, group, payloadBytes: payload.length, entry: null };
    return channels.propose.tracePromise(() => this.#awaited({ kind, payload, message }, options), message);
  }

  #awaited(proposed: Proposed, options: ProposeOptions): Promise<unknown> {
    const caller = new AwaitingCaller<unknown>();
    this.#propose(proposed, options, caller);
    return caller.promise;
  }

  #propose({ kind, payload, message }: Proposed, options: ProposeOptions, caller: Caller<unknown>): void {
    const refused = proposeMistake(options) ?? this.#refusal(options) ?? this.#refuseBytes(payload.length);
    if (refused !== null) {
      this.#instruments.requestRefused('proposal', refused);
      caller.reject(refused);
      return;
    }
    const limits = { timeoutMs: options.timeoutMs ?? this.#limits.timeoutMs, signal: options.signal };
    const request = new Request(this.#timers, limits, new CountedProposal(this.#tally, kind, caller));
    const forwards = options.forward ?? this.#limits.forward ?? false;
    const waits = options.whenNoLeader === undefined ? forwards : options.whenNoLeader === 'wait';
    // Field by field: a spread object takes longer than all the rest of this.
    this.#enqueue({ kind, payload, waits, forwards, message, request });
  }

  get isEmpty(): boolean {
    return this.#proposals.length === 0;
  }

  /**
   * Hands everything queued to the core, in pieces, so that of a burst that is too much as a whole the first part is
   * taken. While leadership is being handed over it stays queued, for that takes no longer than an election.
   * `refusal` makes the error for what the core did not take.
   */
  flush(
    propose: (proposals: readonly Proposal[]) => ProposeResult,
    refusal: (refused: Refused) => Error,
  ): void {
    let proposals = this.#takeQueued();
    while (proposals.length > 0) {
      const piece = proposals.slice(0, batchLength(proposals, this.#limits.batchBytesMax));
      let result: ProposeResult;
      try {
        result = propose(piece.map(({ kind, payload }) => ({ kind, payload })));
      } catch (error) {
        // The core stopped half way: whatever it had appended may still be committed by others.
        for (const { request } of proposals) {
          request.fail(new OutcomeUnknown('the replica stopped while it proposed this', { cause: error }));
        }
        throw error;
      }
      if (!result.accepted) {
        if (result.reason === 'transferring-leadership') {
          for (const proposal of proposals) this.#enqueue(proposal);
          return;
        }
        this.#refuse(proposals, refusal(result));
        return;
      }
      this.#register(piece, result);
      proposals = proposals.slice(piece.length);
    }
  }

  #register(
    piece: readonly QueuedProposal[],
    { from, term }: { readonly from: Index; readonly term: Term },
  ): void {
    this.#instruments.appended(piece.length, { from, term });
    let index = from;
    for (const { request, message } of piece) {
      request.inLog = true;
      if (message !== null) this.#instruments.tracedAppend(message, { index, term });
      this.#pending.register(index, term, request);
      index += 1;
    }
  }

  /** The node stopped. Refuses everything queued: it never reached the core. */
  failQueued(error: Error): void {
    this.#timers.stop();
    this.outgoing.refuse(error);
    for (const { request } of this.#takeQueued()) request.fail(error);
  }

  /** There is no core at present: who waits for a leader goes on waiting. */
  refuseQueued(error: NotLeader): void {
    this.#refuse(this.#takeQueued(), error);
  }

  #refuse(proposals: readonly QueuedProposal[], error: Error): void {
    const noLeader = error instanceof NotLeader && error.leader === null;
    const isElsewhere = error instanceof NotLeader && error.leader !== null;
    for (const proposal of proposals) {
      if (noLeader && proposal.waits) this.#enqueue(proposal);
      else if (isElsewhere && proposal.forwards) this.outgoing.add(proposal);
      else proposal.request.fail(error);
    }
  }

  /** They go first: they were proposed before the others. */
  #takeBack(proposals: readonly QueuedProposal[]): void {
    const later = this.#proposals;
    this.#proposals = [];
    this.#queuedBytes = 0;
    for (const proposal of proposals) this.#enqueue(proposal);
    for (const proposal of later) this.#enqueue(proposal);
  }

  /** Why nothing would be queued, whatever it is; null also while proposals are traced, refused ones included. */
  earlyRefusal(options: RequestOptions): Error | null {
    return channels.propose.hasSubscribers ? null : this.#refusal(options);
  }

  #refusal(options: RequestOptions): Error | null {
    const refused = refusalOf(options, giveUpProposal);
    if (refused !== null) return refused;
    // Who gave up waiting is still filed until its entry is applied or excluded.
    const pending = Math.max(this.#tally.unsettled, this.#pending.size);
    if (pending < this.#limits.pendingMax) return null;
    return new Overloaded(
      'pending-requests',
      `${pending} requests are under way; wait for some to finish, then retry`,
    );
  }

  #refuseBytes(bytes: number): Error | null {
    const queued = this.#queuedBytes + this.outgoing.bytes;
    if (queued === 0 || queued + bytes <= this.#limits.queuedBytesMax) return null;
    return new Overloaded(
      'queued-bytes',
      `${queued} bytes are queued already; wait for the end of this turn, then retry`,
    );
  }

  #enqueue(proposal: QueuedProposal): void {
    this.#queuedBytes += proposal.payload.length;
    this.#proposals.push(proposal);
  }

  /** Those that somebody waits for. */
  #takeQueued(): QueuedProposal[] {
    this.#queuedBytes = 0;
    return this.#proposals.splice(0).filter(({ request }) => !request.settled);
  }
}

function proposeMistake({ whenNoLeader, forward }: ProposeOptions): Error | null {
  if (whenNoLeader !== undefined && whenNoLeader !== 'fail' && whenNoLeader !== 'wait') {
    return new RangeError(`whenNoLeader: expected "fail" or "wait", found ${String(whenNoLeader)}`);
  }
  return forward === undefined || typeof forward === 'boolean'
    ? null
    : new RangeError(`forward: expected true or false, found ${String(forward)}`);
}
