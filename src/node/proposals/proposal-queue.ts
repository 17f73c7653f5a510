import type { CommandCodec } from '../../common/codec/command-codec.ts';
import {
  type LeaderAddress,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
} from '../../common/errors.ts';
import { AwaitingCaller, type Caller, settleFromPromise } from '../../common/requests/caller.ts';
import { PRIORITY_RESERVE, validatePriority } from '../../common/requests/priority.ts';
import { giveUpProposal, type ProposeOptions, Request, refusalOf } from '../../common/requests/request.ts';
import { SharedTimer } from '../../common/requests/shared-timer.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import { channels, type ProposeMessage } from '../base/channels.ts';
import { type Appended, OFFER_AGAIN } from '../base/leader-stage.ts';
import type { PendingRequests } from '../base/pending-requests.ts';
import { Batcher } from './batcher.ts';
import { OutgoingProposals } from './outgoing-proposals.ts';
import { ProposalList } from './proposal-list.ts';
import { overloadedAt } from './proposal-refusal.ts';
import { CountedProposal, type ProposalTally, type TallyParts } from './proposal-tally.ts';
import { refusalOfWeight } from './proposal-weight.ts';
import { batchLength, type QueuedProposal } from './queued-proposal.ts';
import { SignalDeadlines } from './signal-deadlines.ts';

export interface ProposalLimits {
  readonly timeoutMs: number;
  /** The maximum number of pending proposals. */
  readonly pendingMax: number;
  /** The maximum size of one encoded command, in bytes. */
  readonly commandBytesMax: number;
  /**
   * The maximum total size of the queued commands, in bytes. A single command is accepted whatever its size.
   */
  readonly queuedBytesMax: number;
  /**
   * The maximum in-memory size of one batch passed to the core, in bytes. A batch always holds at least one
   * command.
   */
  readonly batchBytesMax: number;
  /** Whether to forward proposals to the leader when a call does not specify `forward`. Default: false. */
  readonly forward?: boolean | undefined;
}

type Refused = Extract<Appended, { readonly accepted: false }>;
type Propose = (proposals: readonly CommandProposal[], isHighPriority: boolean) => Appended;
type Proposed = Pick<QueuedProposal, 'kind' | 'payload' | 'message'>;

interface ProposalQueueParts extends TallyParts {
  readonly clock: Clock;
  readonly pending: PendingRequests;
  readonly commandWeights: WeightLimit | null;
}

/**
 * Encodes and collects the proposals of one event-loop turn, and passes them to the Raft core in batches at
 * the end of the turn.
 */
export class ProposalQueue<Command, Result> implements ProposalTally {
  unsettled = 0;
  dropped = 0;
  readonly parts: ProposalQueueParts;
  /** The proposals that are waiting to be forwarded to the leader. */
  readonly outgoing: OutgoingProposals;
  /** The proposals that wait at the `ProposalGate`. */
  readonly held = new ProposalList();
  /** The proposals that wait for `flush`. */
  readonly queued = new ProposalList();
  readonly batcher: Batcher;
  readonly limits: ProposalLimits;
  /** Takes the new proposals of normal priority while the gate is closed. */
  hold: ((proposal: QueuedProposal) => void) | null = null;
  readonly #timers: SharedTimer;
  readonly #deadlines: SignalDeadlines;
  readonly #codec: CommandCodec<Command>;
  /** The batch that `takeBatch` has removed from the front of the queue. */
  #taken: readonly QueuedProposal[] = [];

  constructor(parts: ProposalQueueParts, limits: ProposalLimits, codec: CommandCodec<Command>) {
    const { clock, pending, instruments } = parts;
    this.parts = parts;
    this.batcher = new Batcher(clock, limits.batchBytesMax, this.held);
    this.#codec = codec;
    this.#timers = new SharedTimer(clock, limits.timeoutMs);
    this.#deadlines = new SignalDeadlines(clock);
    this.limits = limits;
    this.outgoing = new OutgoingProposals(this.batcher, pending, instruments, this.queued);
  }

  /** Implements `RaftNode.propose`, and rejects with the same errors. */
  propose(command: Command, options: ProposeOptions): Promise<Result> {
    // This method is not `async`, which would allocate two more promises per command and delay the result.
    try {
      this.parts.replica.refuseWhenStopped('proposal');
      // Check the limits before encoding, so that an overloaded node does no extra work for commands that it
      // refuses. Skip this early check while the tracing channel has subscribers, so that they also see
      // refused proposals.
      const refused = channels.propose.hasSubscribers ? null : this.#refusal(options);
      if (refused !== null) {
        this.parts.instruments.requestRefused('proposal', refused);
        throw refused;
      }
      const payload = this.encode(command);
      const result = channels.propose.hasSubscribers
        ? this.#traced('command', payload, options)
        : this.#submit({ kind: 'command', payload, message: null }, options, new AwaitingCaller()).promise;
      this.parts.replica.wake();
      return result as Promise<Result>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Like `propose`, for a payload that must reach the leader's stages as the same object. */
  async proposeEncoded(payload: Uint8Array, options: ProposeOptions): Promise<unknown> {
    this.parts.replica.refuseWhenStopped('proposal');
    const { promise } = this.#submit(
      { kind: 'command', payload, message: null },
      options,
      new AwaitingCaller(),
    );
    this.parts.replica.wake();
    return promise;
  }

  /**
   * Queues a client-session entry (open, command or close), and reports its outcome to `caller`. An immediate
   * refusal is reported before this method returns, unless the tracing channel for proposals has subscribers.
   */
  proposeSession(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    try {
      this.parts.replica.refuseWhenStopped('proposal');
    } catch (error) {
      caller.reject(error);
      return;
    }
    if (channels.propose.hasSubscribers) settleFromPromise(caller, this.#traced('session', payload, options));
    else this.#submit({ kind: 'session', payload, message: null }, options, caller);
    this.parts.replica.wake();
  }

  /**
   * Encodes a command and checks its size.
   *
   * @param isRetry - An earlier attempt may have been applied, so a shortage of memory must not report the opposite.
   * @throws ProposalDropped if it is too large or a member is short of memory, ValueRefused, or any error from a custom codec.
   */
  encode(command: Command, isRetry = false): Uint8Array {
    let payload: Uint8Array;
    try {
      const shortage = isRetry ? null : this.parts.replica.running?.memory?.refusalOf(command);
      if (shortage) throw shortage;
      payload = this.#codec.encode(command);
    } catch (error) {
      this.parts.instruments.requestRefused('proposal', error);
      throw error;
    }
    return this.checkSize(payload);
  }

  /** Fails the queued proposals that exceed the weight limit. That falls when this replica is elected, so it is checked this late. */
  refuseTooHeavy(): void {
    const { commandWeights: limit } = this.parts;
    if (!limit?.mayExceed('command', this.queued.bytes)) return;
    let hasRefused = false;
    for (const proposal of this.queued.all) {
      const refusal = refusalOfWeight(proposal, limit);
      if (refusal !== null) proposal.request.fail(refusal);
      hasRefused ||= refusal !== null;
    }
    if (hasRefused) this.queued.forgetAllSettled();
  }

  /**
   * Returns an encoded command unchanged.
   *
   * @throws ProposalDropped if it exceeds `commandBytesMax`.
   */
  checkSize(payload: Uint8Array): Uint8Array {
    const { commandBytesMax } = this.limits;
    if (payload.length <= commandBytesMax) return payload;
    const error = new ProposalDropped(
      `the command has ${payload.length} bytes, more than commandBytesMax (${commandBytesMax}); propose smaller commands`,
      { reason: 'too-large' },
    );
    this.parts.instruments.requestRefused('proposal', error);
    throw error;
  }

  #traced(kind: QueuedProposal['kind'], payload: Uint8Array, options: ProposeOptions): Promise<unknown> {
    const { id, group } = this.parts.instruments.node;
    const message: ProposeMessage = { id, group, payloadBytes: payload.length, entry: null };
    const submit = () => this.#submit({ kind, payload, message }, options, new AwaitingCaller()).promise;
    return channels.propose.tracePromise(submit, message);
  }

  /** Queues a proposal or refuses it. Returns `caller`, which receives the outcome. */
  #submit<C extends Caller<unknown>>(
    { kind, payload, message }: Proposed,
    options: ProposeOptions,
    caller: C,
  ): C {
    const isHighPriority = options.priority === 'high';
    const refused =
      validateProposeOptions(options) ??
      this.#refusal(options) ??
      this.#refuseBytes(payload.length, isHighPriority);
    if (refused !== null) {
      this.parts.instruments.requestRefused('proposal', refused);
      this.dropped += 1;
      caller.reject(refused);
      return caller;
    }
    const limits = { timeoutMs: options.timeoutMs ?? this.limits.timeoutMs, signal: options.signal };
    const watched = this.#watchSignal(options, caller);
    const request = new Request(this.#timers, limits, new CountedProposal(this, kind, watched ?? caller));
    const forwards = options.forward ?? this.limits.forward ?? false;
    const waits = options.whenNoLeader === undefined ? forwards : options.whenNoLeader === 'wait';
    // List the fields explicitly: an object spread would take longer than the rest of this method.
    const proposal = {
      kind,
      payload,
      begunAt: this.parts.clock.now(),
      timeoutMs: limits.timeoutMs,
      waitsForLeader: waits,
      forwards,
      isHighPriority,
      message,
      request,
    };
    if (watched !== null) this.#deadlines.estimate(proposal);
    if (this.hold !== null && !isHighPriority) this.hold(proposal);
    else this.queued.add(proposal);
    return caller;
  }

  /** Only a call that the gate will hold needs an estimate of its deadline. */
  #watchSignal(
    { signal, timeoutMs, priority }: ProposeOptions,
    caller: Caller<unknown>,
  ): Caller<unknown> | null {
    if (this.hold === null) this.#deadlines.onGateOpen();
    if (this.hold === null || !signal || timeoutMs !== undefined || priority === 'high') return null;
    return this.#deadlines.watch(signal, caller);
  }

  /** Lets the first `count` held proposals wait for `flush`. */
  releaseHeld(count: number): void {
    for (const proposal of this.held.take(count)) this.queued.add(proposal);
  }

  /**
   * Passes all queued proposals to the Raft core in batches, so that if the core's limits cannot take them
   * all, the first batches are still accepted. High-priority proposals go first. During a leadership transfer
   * the proposals stay queued instead of failing, because a transfer takes no longer than an election.
   *
   * @param leader - Returns the leader that this replica knows.
   */
  flush(propose: Propose, leader: () => LeaderAddress | null): void {
    // A leader that has just stepped down must forward its proposals in call order.
    this.putBack();
    let left: readonly QueuedProposal[] = [];
    if (this.queued.hasHighPriority) {
      const queued = this.queued.takeAll();
      const high = queued.filter(({ isHighPriority }) => isHighPriority);
      this.queued.addFirst(queued.filter(({ isHighPriority }) => !isHighPriority));
      left = this.#proposeAll(high, true, propose, leader);
    }
    left = left.concat(this.#proposeAll(this.queued.takeAll(), false, propose, leader));
    if (left.length > 0) this.queued.addFirst(left);
  }

  /** Sets the first batch aside for a plugin's stage, unless one is aside already, and returns it. */
  takeBatch(): readonly QueuedProposal[] {
    if (this.#taken.length > 0) return this.#taken;
    this.refuseTooHeavy();
    this.batcher.dropLate(this.queued.all);
    const queued = this.queued.takeAll();
    this.#taken = this.batcher.take(queued);
    this.queued.addFirst(queued);
    return this.#taken;
  }

  /** Like `flush`, for the first `count` proposals of the batch that is aside. The others return to the queue. */
  flushTaken(count: number, propose: Propose, leader: () => LeaderAddress | null): void {
    this.batcher.onAdmitted(count, this.#taken.length);
    const admitted = this.#taken.slice(0, count);
    this.#taken = this.#taken.slice(count);
    for (const { request } of admitted) request.inLog = false;
    this.putBack();
    this.#proposeAll(admitted, false, propose, leader);
  }

  /** Undoes `takeBatch`. */
  putBack(): void {
    if (this.#taken.length === 0) return;
    this.queued.addFirst(this.#taken);
    this.#taken = [];
  }

  /** Returns the proposals that did not fit into the slice (`Appended.left`). */
  #proposeAll(
    queued: readonly QueuedProposal[],
    isHighPriority: boolean,
    propose: Propose,
    leader: () => LeaderAddress | null,
  ): readonly QueuedProposal[] {
    let proposals = queued;
    while (proposals.length > 0) {
      const batch = proposals.slice(0, batchLength(proposals, this.limits.batchBytesMax));
      let result: Appended;
      try {
        result = propose(
          batch.map(({ kind, payload }) => ({ kind, payload })),
          isHighPriority,
        );
      } catch (error) {
        // The Raft core threw while proposing, so the outcome is unknown: any entries that it had appended
        // may still be committed by other replicas.
        for (const { request } of proposals) {
          request.fail(
            new OutcomeUnknown('the replica stopped while proposing the command', {
              reason: 'stopped',
              cause: error,
            }),
          );
        }
        throw error;
      }
      if (!result.accepted) {
        this.#onRefused(proposals, result, leader);
        return [];
      }
      const count = batch.length - (result.left ?? 0);
      this.#register(batch.slice(0, count), result);
      proposals = proposals.slice(count);
      if (result.left) break;
    }
    return proposals;
  }

  #onRefused(
    proposals: readonly QueuedProposal[],
    result: Refused,
    leader: () => LeaderAddress | null,
  ): void {
    if (result.reason === OFFER_AGAIN.reason) this.queued.addFirst(proposals);
    else if (result.reason === 'overloaded') {
      const error = overloadedAt(null, result.bound);
      for (const { request } of proposals) request.fail(error);
    } else this.#redirect(proposals, leader());
  }

  #register(
    batch: readonly QueuedProposal[],
    { from, term }: { readonly from: Index; readonly term: Term },
  ): void {
    let index = from;
    for (const { request, message } of batch) {
      request.inLog = true;
      if (message !== null) this.parts.instruments.tracedAppend(message, { index, term });
      this.parts.pending.register(index, term, request);
      index += 1;
    }
  }

  /** Rejects all queued proposals, none of which reached a log. Called when the node stops. */
  failQueued(error: Error): void {
    this.#timers.stop();
    this.putBack();
    this.rejectQueued(error);
  }

  /** Rejects all queued proposals, even those that would otherwise be forwarded or wait for a leader. */
  rejectQueued(error: Error): void {
    this.outgoing.refuse(error);
    for (const { request } of [...this.queued.takeAll(), ...this.held.takeAll()]) request.fail(error);
  }

  /** Rejects the queued proposals while no core is running. Proposals that wait for a leader stay queued. */
  refuseQueued(): void {
    this.#redirect(this.queued.takeAll(), null);
  }

  /** Forwards, keeps or refuses proposals that this replica cannot append, because it does not lead. */
  #redirect(proposals: readonly QueuedProposal[], leader: LeaderAddress | null): void {
    const noLeader = leader === null;
    // Every forwarded batch passes here, so the error and its stack are created only for a caller that gets them.
    let error: NotLeader | undefined;
    if (noLeader) this.queued.addFirst(proposals.filter(({ waitsForLeader }) => waitsForLeader));
    for (const proposal of proposals) {
      if (!noLeader && proposal.forwards) this.outgoing.waiting.add(proposal);
      else if (!(noLeader && proposal.waitsForLeader)) {
        error ??= new NotLeader(leader);
        proposal.request.fail(error);
      }
    }
  }

  /** Returns the error that would refuse any proposal with these options, or null. */
  #refusal(options: ProposeOptions): Error | null {
    const refused = refusalOf(options, giveUpProposal);
    if (refused !== null) return refused;
    // Count proposals that timed out or were aborted towards the pending limit too, because each stays
    // registered until its entry, or a conflicting one, is applied.
    const pending = Math.max(this.unsettled, this.parts.pending.size);
    const reserve = options.priority === 'high' ? PRIORITY_RESERVE.requests : 0;
    if (pending < this.limits.pendingMax + reserve) return null;
    return new Overloaded(
      'pending-requests',
      `${pending} requests are pending; wait for some to finish, then retry`,
    );
  }

  /** The gate may hold as many bytes again, so that holding commands back does not refuse those that the log would take. */
  get #waitingBytes(): number {
    const heldBytes = Math.max(0, this.held.bytes - this.limits.queuedBytesMax);
    return this.queued.bytes + this.outgoing.waiting.bytes + heldBytes;
  }

  #refuseBytes(bytes: number, isHighPriority: boolean): Error | null {
    const { queuedBytesMax, commandBytesMax } = this.limits;
    // The reserve begins above the most that normal proposals can take, which may be one large command.
    const bytesMax = isHighPriority
      ? Math.max(queuedBytesMax, commandBytesMax) + PRIORITY_RESERVE.bytes
      : queuedBytesMax;
    if (this.#waitingBytes + bytes > bytesMax)
      for (const list of [this.held, this.queued, this.outgoing.waiting]) list.forgetSettled();
    const queued = this.#waitingBytes;
    if (queued === 0 || queued + bytes <= bytesMax) return null;
    // The commands that the gate has released can exceed the limit, and must not use up the reserve.
    const reserved = this.queued.highPriorityBytes + this.outgoing.waiting.highPriorityBytes;
    if (isHighPriority && reserved + bytes <= PRIORITY_RESERVE.bytes) return null;
    return new Overloaded(
      'queued-bytes',
      `${queued} bytes of commands are already queued; retry when some of them have settled`,
    );
  }
}

function validateProposeOptions({ whenNoLeader, forward, priority }: ProposeOptions): Error | null {
  if (whenNoLeader !== undefined && whenNoLeader !== 'fail' && whenNoLeader !== 'wait') {
    return new RangeError(`whenNoLeader: expected "fail" or "wait", found ${String(whenNoLeader)}`);
  }
  if (forward !== undefined && typeof forward !== 'boolean')
    return new RangeError(`forward: expected true or false, found ${String(forward)}`);
  return priority === undefined ? null : validatePriority(priority);
}
