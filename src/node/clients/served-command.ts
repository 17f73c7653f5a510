import { NotLeader, ProposalDropped } from '../errors.ts';
import type { Caller } from '../requests/caller.ts';
import type { Unstamped } from '../sessions/session-record.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import { failed, type RequestOutcome } from './client-answer.ts';
import type { ClientRequest } from './client-request.ts';
import type { ServingNode } from './serving-node.ts';

/** A request of a client that is under way. */
export interface TakenRequest {
  readonly id: number;
  readonly kind: ClientRequest['kind'];
  /** Of its message. */
  readonly bytes: number;
}

interface ServedCommandParts {
  readonly client: { finish(taken: TakenRequest, outcome: RequestOutcome): void };
  readonly node: Pick<ServingNode, 'checked'>;
  readonly record: Unstamped;
  readonly taken: TakenRequest;
}

/** Waits for a command of a client in its place, and says in its terms what became of it. */
export class ServedCommand implements Caller<SessionOutcome> {
  readonly #client: ServedCommandParts['client'];
  readonly #node: ServedCommandParts['node'];
  readonly #record: Unstamped;
  readonly #taken: TakenRequest;

  constructor({ client, node, record, taken }: ServedCommandParts) {
    this.#client = client;
    this.#node = node;
    this.#record = record;
    this.#taken = taken;
  }

  resolve(outcome: SessionOutcome): void {
    const checked = this.#node.checked(this.#record, outcome);
    if (checked instanceof Promise) this.#finishAfter(checked);
    else this.#finish(outcomeOf(checked));
  }

  /**
   * A client takes ProposalDropped for a verdict on the command itself, and sends it again after any other error that leaves it
   * free to: so that is what it is told when the command is none for this node, and not when it got lost on its way.
   */
  reject(error: unknown): void {
    this.#finish(failed(error instanceof ProposalDropped ? new NotLeader(null) : error));
  }

  #finishAfter(checked: Promise<SessionOutcome>): void {
    checked.then(outcomeOf, failed).then((outcome) => this.#finish(outcome));
  }

  #finish(outcome: RequestOutcome): void {
    this.#client.finish(this.#taken, outcome);
  }
}

function outcomeOf(outcome: SessionOutcome): RequestOutcome {
  switch (outcome.kind) {
    case 'executed': {
      const { result, answer, isLoose = false } = outcome;
      if (result === null || isLoose) return resultDropped;
      return { kind: 'applied', isRefusal: answer.kind === 'refusal', payload: result };
    }
    case 'repeated':
      if (outcome.isLoose === true) return resultDropped;
      return { kind: 'applied', isRefusal: outcome.isRefusal, payload: outcome.result };
    case 'refused':
      return { kind: 'refused', reason: outcome.reason, why: outcome.why };
    default:
      return failed(new Error(`a command of a session was answered with ${outcome.kind}`));
  }
}

const resultDropped: RequestOutcome = {
  kind: 'refused',
  reason: 'result-dropped',
  why: 'its result cannot be kept or sent',
};
