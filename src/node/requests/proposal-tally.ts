import type { KontikiError } from '../errors.ts';
import type { Instruments } from '../observing/instruments.ts';
import { refusalError } from '../sessions/refusal-error.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import type { Caller } from './caller.ts';
import type { QueuedProposal } from './queued-proposal.ts';
import { type GiveUp, giveUpProposal, type RequestOwner } from './request.ts';

/** What the proposals of one node share. */
export interface ProposalTally {
  /** They wait for their outcome. */
  unsettled: number;
  readonly instruments: Instruments;
  readonly giveUp: GiveUp;
}

/** A caller's proposal: counted from now on, and by how it ends. */
export class CountedProposal implements RequestOwner<unknown> {
  readonly #tally: ProposalTally;
  readonly #kind: QueuedProposal['kind'];
  readonly #caller: Caller<unknown>;
  readonly #beganAt: number;

  constructor(tally: ProposalTally, kind: QueuedProposal['kind'], caller: Caller<unknown>) {
    tally.unsettled += 1;
    this.#tally = tally;
    this.#kind = kind;
    this.#caller = caller;
    this.#beganAt = tally.instruments.requestBegan('proposal');
  }

  giveUp(inLog: boolean, why: string, cause: unknown): KontikiError {
    return this.#tally.giveUp(inLog, why, cause);
  }

  onSucceeded(value: unknown): void {
    // The session tells its caller, for only it knows of other attempts; to count a refusal these do not matter.
    const refusal = this.#kind === 'session' ? refusalError(value as SessionOutcome, false) : null;
    this.#end(refusal === null ? null : { error: refusal });
    this.#caller.resolve(value);
  }

  onFailed(error: unknown): void {
    this.#end({ error });
    this.#caller.reject(error);
  }

  #end(failure: { readonly error: unknown } | null): void {
    this.#tally.unsettled -= 1;
    this.#tally.instruments.requestEnded('proposal', this.#beganAt, failure);
  }
}

/** One of the replica's own, which nobody waits for: it takes a place, and is no request in the metrics. */
export function ownProposal(tally: ProposalTally): RequestOwner<unknown> {
  tally.unsettled += 1;
  const end = (): void => {
    tally.unsettled -= 1;
  };
  return { giveUp: giveUpProposal, onSucceeded: end, onFailed: end };
}
