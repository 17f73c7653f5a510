import type { RaftState } from '../../raft/state.ts';
import type { BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';
import type { Negotiation } from './negotiation/negotiation.ts';

const FEATURE = 'read-window';

/**
 * Finds out whether the leader holds several ReadIndex requests per member (`RaftState.readWindowTerm`). It asks
 * only once a read has had to wait for an earlier request.
 */
export class ReadWindow implements BootService {
  readonly receives = ['ReadIndexResponse'] as const;
  readonly #state: RaftState;
  readonly #negotiation: Negotiation;
  readonly #input: BootActions['input'];
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(state: RaftState, negotiation: Negotiation, input: BootActions['input']) {
    this.#state = state;
    this.#negotiation = negotiation;
    this.#input = input;
    negotiation.offer(FEATURE);
  }

  receive(): boolean {
    const { readWindowTerm, hardState, leader, reads, now, options } = this.#state;
    if (readWindowTerm === hardState.term || leader === null) return false;
    const report = this.#negotiation.reportOf(leader);
    if (report?.features.has(FEATURE)) this.#input((at, core) => core.openReadWindow(at));
    else if (report === null && reads.length > 1 && now - this.#askedAt >= options.electionTimeoutMaxMs) {
      this.#askedAt = now;
      this.#negotiation.ask(leader);
    }
    return false;
  }
}
