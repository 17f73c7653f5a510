import type { Index, Term } from '../../../raft/log/entry.ts';
import type { Instruments } from '../../base/instruments.ts';
import type { PendingRequests } from '../../state/pending-requests.ts';
import type { Batcher } from './batcher.ts';
import { bytesOf, type QueuedProposal } from './queued-proposal.ts';

/** Proposals that are waiting to be forwarded to the leader. Those of one priority are in call order. */
export class OutgoingProposals {
  readonly #batcher: Batcher;
  readonly #pending: PendingRequests;
  readonly #instruments: Instruments;
  readonly #returnToQueue: (proposals: readonly QueuedProposal[]) => void;
  #proposals: QueuedProposal[] = [];
  #bytes = 0;
  #wasHighPriority = false;
  /** False only if no waiting proposal has high priority. */
  #hasHighPriority = false;

  /**
   * @param returnToQueue - Returns proposals to the local queue, which offers them to this replica's own
   *   core.
   */
  constructor(
    batcher: Batcher,
    pending: PendingRequests,
    instruments: Instruments,
    returnToQueue: (proposals: readonly QueuedProposal[]) => void,
  ) {
    this.#batcher = batcher;
    this.#pending = pending;
    this.#instruments = instruments;
    this.#returnToQueue = returnToQueue;
  }

  get isEmpty(): boolean {
    return this.#proposals.length === 0;
  }

  get hasHighPriority(): boolean {
    return this.#hasHighPriority;
  }

  /** The total size of the waiting commands, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  add(proposal: QueuedProposal): void {
    this.#bytes += proposal.payload.length;
    this.#proposals.push(proposal);
    this.#hasHighPriority ||= proposal.isHighPriority;
  }

  /** Forgets the oldest proposals if their callers have left. It looks no further, because every refusal calls it. */
  forgetSettled(): void {
    const first = this.#proposals.findIndex(({ request }) => !request.settled);
    const count = first < 0 ? this.#proposals.length : first;
    if (count === 0) return;
    this.#bytes -= bytesOf(this.#proposals.slice(0, count));
    this.#proposals = this.#proposals.slice(count);
  }

  /**
   * Takes the batch of proposals for the next message to the leader. The batch is empty if all waiting
   * proposals have already settled. The leader may append the batch, and this replica may apply it, before
   * the leader's answer says at which index. So the outcomes of applied entries are cached until that answer
   * arrives and `settled` is called.
   *
   * All proposals of a batch have the same priority. While both priorities are waiting they take turns, so that
   * neither can starve the other.
   */
  next(): readonly QueuedProposal[] {
    this.#batcher.dropLate(this.#proposals);
    const normal: QueuedProposal[] = [];
    const high: QueuedProposal[] = [];
    for (const proposal of this.#proposals)
      if (!proposal.request.settled) (proposal.isHighPriority ? high : normal).push(proposal);
    this.#wasHighPriority = high.length > 0 && (normal.length === 0 || !this.#wasHighPriority);
    const due = this.#wasHighPriority ? high : normal;
    const batch = this.#batcher.take(due);
    this.#proposals = high.concat(normal);
    this.#hasHighPriority = high.length > 0;
    this.#bytes = bytesOf(this.#proposals);
    if (batch.length > 0) this.#pending.startCachingOutcomes();
    return batch;
  }

  /**
   * Stops caching the outcomes of applied entries. Called once no forwarded batch is awaiting the leader's
   * answer.
   */
  settled(): void {
    this.#pending.stopCachingOutcomes();
  }

  /**
   * Records that the leader appended the first `count` proposals of the batch, starting at the given index, and
   * registers each to wait for its entry. The others go into the next batch.
   */
  appended(
    batch: readonly QueuedProposal[],
    { index: from, term }: { readonly index: Index; readonly term: Term },
    count = batch.length,
  ): void {
    this.#batcher.onAdmitted(count, batch.length);
    if (count < batch.length) this.requeue(batch.slice(count));
    for (const [position, proposal] of batch.slice(0, count).entries()) {
      const { message, request } = proposal;
      const index = from + position;
      if (message !== null) this.#instruments.tracedAppend(message, { index, term });
      if (!request.settled) this.#pending.registerLate(index, term, request);
    }
  }

  /**
   * Requeues a batch that the leader did not append and never will. The batch goes first when forwarding
   * resumes.
   */
  requeue(batch: readonly QueuedProposal[]): void {
    for (const { request } of batch) request.inLog = false;
    this.#proposals = [...batch, ...this.#proposals];
    this.#hasHighPriority ||= batch[0]?.isHighPriority === true;
    this.#bytes = bytesOf(this.#proposals);
  }

  /**
   * Returns all waiting proposals to the local queue. Called when this replica becomes the leader, or no
   * leader is known.
   */
  returnToQueue(): void {
    this.#returnToQueue(this.#takeAll());
  }

  refuse(error: Error): void {
    for (const { request } of this.#takeAll()) request.fail(error);
  }

  #takeAll(): readonly QueuedProposal[] {
    const proposals = this.#proposals;
    this.#proposals = [];
    this.#bytes = 0;
    return proposals;
  }
}
