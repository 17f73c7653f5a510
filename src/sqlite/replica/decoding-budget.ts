import { SMALL_REQUEST_BYTES } from '../../common/memory-factors.ts';
import { decodedSizeOf } from '../../node/requests/proposals/proposal-size.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';

const DECODED_BYTES_MAX = 16 * 2 ** 20;

/**
 * Bounds the heap of several commands that are decoded and kept together, as for a trial. The leader has checked each command only
 * by itself (`HeapCheck`).
 */
export class DecodingBudget {
  #encodedBytes = 0;
  #decodedBytes = 0;

  /** Counts a command, and returns whether all so far are within the budget. */
  takes(proposal: CommandProposal): boolean {
    this.#encodedBytes += proposal.payload.length;
    if (this.#encodedBytes > SMALL_REQUEST_BYTES)
      this.#decodedBytes += decodedSizeOf(proposal, DECODED_BYTES_MAX)?.bytes ?? 0;
    return this.#decodedBytes <= DECODED_BYTES_MAX;
  }
}
