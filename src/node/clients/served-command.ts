import { failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { NotLeader, ProposalDropped } from '../../common/errors.ts';
import type { Caller } from '../../common/requests/caller.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import { parseSessionRecord, type Unstamped } from '../../common/sessions/session-record.ts';
import type { ServingNode } from './serving-node.ts';

/** A client request that the replica has accepted and not yet answered. */
export interface AcceptedRequest {
  readonly id: number;
  /** The size of the request message, in bytes. */
  readonly bytes: number;
  readonly isHighPriority: boolean;
}

interface RequestFinisher {
  finish(accepted: AcceptedRequest, outcome: RequestOutcome): void;
}

/** Waits for a command on a client's behalf, and converts its outcome to an answer in the client protocol. */
export class ServedCommand implements Caller<SessionOutcome> {
  readonly #client: RequestFinisher;
  readonly #node: ServingNode;
  /** The entry's payload. The request's own bytes would keep a whole read of the socket alive. */
  readonly #payload: Uint8Array;
  readonly #accepted: AcceptedRequest;

  constructor(client: RequestFinisher, node: ServingNode, payload: Uint8Array, accepted: AcceptedRequest) {
    this.#client = client;
    this.#node = node;
    this.#payload = payload;
    this.#accepted = accepted;
  }

  resolve(outcome: SessionOutcome): void {
    const checked =
      outcome.kind === 'executed'
        ? outcome
        : this.#node.sessions.checkRetry(parseSessionRecord(this.#payload) as Unstamped, outcome);
    if (checked instanceof Promise) this.#finishAfter(checked);
    else this.#finish(outcomeOf(checked));
  }

  /**
   * Reports a failed proposal to the client. A client gives up on a command after `ProposalDropped`, but
   * retries after `NotLeader`. So `ProposalDropped` is reserved for commands that the cluster cannot accept at
   * all, and a proposal that was merely lost is reported as `NotLeader`.
   */
  reject(error: unknown): void {
    const isLost = error instanceof ProposalDropped && error.reason !== 'too-large';
    this.#finish(failed(isLost ? new NotLeader(null) : error));
  }

  #finishAfter(checked: Promise<SessionOutcome>): void {
    checked.then(outcomeOf, failed).then((outcome) => this.#finish(outcome));
  }

  #finish(outcome: RequestOutcome): void {
    this.#client.finish(this.#accepted, outcome);
  }
}

function outcomeOf(outcome: SessionOutcome): RequestOutcome {
  switch (outcome.kind) {
    case 'executed': {
      const { result, answer, whyNotEncoded } = outcome;
      if (whyNotEncoded !== undefined)
        return {
          kind: 'refused',
          reason: 'result-dropped',
          why: `its result cannot be encoded: ${whyNotEncoded}`,
        };
      if (result === null) return resultDropped;
      return { kind: 'applied', isRefusal: answer.kind === 'refusal', payload: result };
    }
    case 'repeated':
      if (outcome.isLoose === true) return resultDropped;
      return { kind: 'applied', isRefusal: outcome.isRefusal, payload: outcome.result };
    case 'refused':
      return { kind: 'refused', reason: outcome.reason, why: outcome.why };
    default:
      return failed(new Error(`unexpected outcome for a session command: ${outcome.kind}`));
  }
}

const resultDropped: RequestOutcome = {
  kind: 'refused',
  reason: 'result-dropped',
  why: 'its result could not be stored or sent',
};
