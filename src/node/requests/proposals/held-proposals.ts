import type { Batcher } from './batcher.ts';
import { bytesOf, type QueuedProposal } from './queued-proposal.ts';

/** The ordinary proposals of a leader's own callers that wait at its `ProposalGate`, in call order. */
export class HeldProposals {
  /** Whether new proposals must wait here. */
  isHolding = false;
  readonly #batcher: Batcher;
  #proposals: QueuedProposal[] = [];
  #bytes = 0;

  constructor(batcher: Batcher) {
    this.#batcher = batcher;
  }

  get proposals(): readonly QueuedProposal[] {
    return this.#proposals;
  }

  get length(): number {
    return this.#proposals.length;
  }

  /** The total size of the waiting commands, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  add(proposal: QueuedProposal): void {
    this.#bytes += proposal.payload.length;
    this.#proposals.push(proposal);
  }

  /** Removes the first `count` proposals, and returns them. */
  take(count: number): QueuedProposal[] {
    if (count > 0) this.#batcher.onAdmitted(count, this.#proposals.length);
    const taken = this.#proposals.splice(0, count);
    this.#bytes -= bytesOf(taken);
    return taken;
  }

  /** Rejects the proposals that can no longer finish in time, and forgets those whose callers have left. */
  dropLate(): void {
    this.#batcher.dropLate(this.#proposals);
    this.#proposals = this.#proposals.filter(({ request }) => !request.settled);
    this.#bytes = bytesOf(this.#proposals);
  }
}
