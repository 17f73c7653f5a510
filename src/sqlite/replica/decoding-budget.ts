import { WEIGHT_PER_BYTE_MAX } from '../../common/codec/weight.ts';
import { weightOfProposal } from '../../node/proposals/proposal-weight.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';

const WEIGHT_MAX = 16 * 2 ** 20;

/** Bounds the weight of several commands that are decoded and kept together, as for a trial. The leader has weighed each only by itself. */
export class DecodingBudget {
  #weight = 0;

  /** Counts a command, and returns whether all so far are within the budget. The first few are assumed to be as heavy as possible. */
  takes(proposal: CommandProposal): boolean {
    const bound = WEIGHT_PER_BYTE_MAX * proposal.payload.length;
    this.#weight += this.#weight + bound <= WEIGHT_MAX / 8 ? bound : weightOfProposal(proposal);
    return this.#weight <= WEIGHT_MAX;
  }
}
