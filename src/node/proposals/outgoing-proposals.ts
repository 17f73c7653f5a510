import type { Index, Term } from '../../raft/log/entry.ts';
import type { Instruments } from '../base/instruments.ts';
import type { PendingRequests } from '../base/pending-requests.ts';
import type { Batcher } from './batcher.ts';
import { ProposalList } from './proposal-list.ts';
import type { QueuedProposal } from './queued-proposal.ts';

/** Proposals that are waiting to be forwarded to the leader. */
export class OutgoingProposals {
  readonly waiting = new ProposalList();
  readonly #batcher: Batcher;
  readonly #pending: PendingRequests;
  readonly #instruments: Instruments;
  /** The local queue, whose proposals are offered to this replica's own core. */
  readonly #queued: ProposalList;
  #inFlight = 0;
  #wasHighPriority = false;

  constructor(batcher: Batcher, pending: PendingRequests, instruments: Instruments, queued: ProposalList) {
    this.#batcher = batcher;
    this.#pending = pending;
    this.#instruments = instruments;
    this.#queued = queued;
  }

  /** The number of proposals that wait, or whose batch the leader has not answered. */
  get unanswered(): number {
    return this.waiting.length + this.#inFlight;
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
    this.#batcher.dropLate(this.waiting.all);
    const normal: QueuedProposal[] = [];
    const high: QueuedProposal[] = [];
    for (const proposal of this.waiting.takeAll()) (proposal.isHighPriority ? high : normal).push(proposal);
    this.#wasHighPriority = high.length > 0 && (normal.length === 0 || !this.#wasHighPriority);
    const due = this.#wasHighPriority ? high : normal;
    const batch = this.#batcher.take(due);
    this.waiting.addFirst(high.concat(normal));
    this.#inFlight = batch.length;
    if (batch.length > 0) this.#pending.startCachingOutcomes();
    return batch;
  }

  /** Stops caching the outcomes of applied entries, once no forwarded batch awaits an answer. */
  settled(): void {
    this.#inFlight = 0;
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
    wanted?: number,
  ): void {
    this.#batcher.onAdmitted(count, batch.length, wanted);
    if (count < batch.length) this.waiting.addFirst(batch.slice(count));
    for (const [position, proposal] of batch.slice(0, count).entries()) {
      const { message, request } = proposal;
      const index = from + position;
      if (message !== null) this.#instruments.tracedAppend(message, { index, term });
      if (!request.settled) this.#pending.registerLate(index, term, request);
    }
  }

  /**
   * Returns all waiting proposals to the local queue. Called when this replica becomes the leader, or no
   * leader is known.
   */
  returnToQueue(): void {
    this.#queued.addFirst(this.waiting.takeAll());
  }

  refuse(error: Error): void {
    for (const { request } of this.waiting.takeAll()) request.fail(error);
  }
}
