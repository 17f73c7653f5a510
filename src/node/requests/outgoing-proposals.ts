import type { Index, Term } from '../../raft/log/entry.ts';
import type { Instruments } from '../observing/instruments.ts';
import type { PendingRequests } from './pending-requests.ts';
import { batchLength, type QueuedProposal } from './queued-proposal.ts';

/** Proposals that wait to be handed to another replica, which leads; in the order of their calls. */
export class OutgoingProposals {
  readonly #batchBytesMax: number;
  readonly #pending: PendingRequests;
  readonly #instruments: Instruments;
  readonly #giveBack: (proposals: readonly QueuedProposal[]) => void;
  #proposals: QueuedProposal[] = [];
  #bytes = 0;

  /** @param giveBack - to whoever asks the core of this replica. */
  constructor(
    batchBytesMax: number,
    pending: PendingRequests,
    instruments: Instruments,
    giveBack: (proposals: readonly QueuedProposal[]) => void,
  ) {
    this.#batchBytesMax = batchBytesMax;
    this.#pending = pending;
    this.#instruments = instruments;
    this.#giveBack = giveBack;
  }

  get isEmpty(): boolean {
    return this.#proposals.length === 0;
  }

  /** Of commands. */
  get bytes(): number {
    return this.#bytes;
  }

  add(proposal: QueuedProposal): void {
    this.#bytes += proposal.payload.length;
    this.#proposals.push(proposal);
  }

  /**
   * What the next message holds; none if nobody waits any more. From now on nobody here knows whether the leader proposes
   * them, and what is applied is remembered until it has said so, and `settled` is called.
   */
  next(): readonly QueuedProposal[] {
    this.#proposals = this.#proposals.filter(({ request }) => !request.settled);
    const batch = this.#proposals.splice(0, batchLength(this.#proposals, this.#batchBytesMax));
    this.#bytes = bytesOf(this.#proposals);
    for (const { request } of batch) request.inLog = true;
    if (batch.length > 0) this.#pending.remember();
    return batch;
  }

  /** Nothing is under way any more. */
  settled(): void {
    this.#pending.forget();
  }

  /** The leader has them in its log, the first one there. */
  appended(
    batch: readonly QueuedProposal[],
    { index: from, term }: { readonly index: Index; readonly term: Term },
  ): void {
    for (const [position, proposal] of batch.entries()) {
      const { message, request } = proposal;
      const index = from + position;
      if (message !== null) this.#instruments.tracedAppend(message, { index, term });
      if (!request.settled) this.#pending.registerLate(index, term, request);
    }
  }

  /** The leader did not propose them, and will not: they go first when there is another one. */
  putBack(batch: readonly QueuedProposal[]): void {
    for (const { request } of batch) request.inLog = false;
    this.#proposals = [...batch, ...this.#proposals];
    this.#bytes = bytesOf(this.#proposals);
  }

  /** This replica leads, or none is known to lead. */
  giveBack(): void {
    this.#giveBack(this.#takeAll());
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

function bytesOf(proposals: readonly QueuedProposal[]): number {
  return proposals.reduce((sum, { payload }) => sum + payload.length, 0);
}
