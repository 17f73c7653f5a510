import type { ClientRequest } from '../../common/client-protocol/client-request.ts';
import { ProposalDropped, ReadFailed } from '../../common/errors.ts';
import type { EncodedEvent } from '../../common/subscriptions/credit.ts';
import { isBackupReader, type NamedCaller } from '../../platform/grants.ts';
import { type CallerRules, NotAllowed } from '../base/caller-rules.ts';
import type { StoredEvent } from '../events/event-history.ts';
import { markRefusalOfGate } from '../reads/query-failure.ts';
import type { ServingNode } from './serving-node.ts';

type GateNode = Pick<ServingNode, 'rulesFor' | 'onCallerRefused' | 'queries' | 'queryWeights'>;

const NO_SESSIONS =
  'may use no session, and so make no command, because it has "admin:read" and no grant that changes anything';

/**
 * The one place that checks the grants of a named caller. It runs on the member that has the caller's connection, before a
 * request reaches the log or a query. So no replica's state depends on a grant, and a forwarded command needs no second check.
 * What goes on is always made from the value that was checked.
 */
export class CallerGate {
  readonly #node: GateNode;
  readonly #name: string;
  readonly #rules: CallerRules;
  readonly #mayUseSessions: boolean;
  /** The subscribers of one channel share the bytes of an event in a message, so they share its view too. */
  readonly #views = new WeakMap<StoredEvent, EncodedEvent>();

  constructor(node: GateNode, caller: NamedCaller) {
    this.#node = node;
    this.#name = caller.name;
    this.#rules = node.rulesFor(caller);
    this.#mayUseSessions = !isBackupReader(caller);
  }

  /**
   * Returns the request to serve in the place of the caller's.
   *
   * @throws ReadFailed, ProposalDropped, or what the codec throws.
   */
  request(request: ClientRequest): ClientRequest {
    switch (request.kind) {
      // The node decodes these once, and then passes them to the method of their kind.
      case 'command':
      case 'read':
      case 'short-read':
        return request;
      case 'watch': {
        const { queries, queryWeights } = this.#node;
        queryWeights?.check('query', request.call);
        return { ...request, call: queries.encode(this.query(queries.decode(request.call))) };
      }
      case 'subscribe':
        try {
          this.#rules.subscription(request.stream, request.keys);
          return request;
        } catch (error) {
          throw this.#refusal(ReadFailed, error);
        }
      // A session has a random id, which only its owner knows, and the readers of a backup.
      case 'close-session':
        if (this.#mayUseSessions) return request;
        throw this.#refusal(ProposalDropped, new NotAllowed(NO_SESSIONS));
      // These reveal no data, and name only requests of this channel.
      case 'open-session':
      case 'barrier':
      case 'credit':
      case 'cancel':
      case 'withdraw':
        return request;
    }
  }

  /** @throws ProposalDropped */
  command(command: unknown): unknown {
    try {
      const allowed = this.#rules.command(command);
      // Even a transaction that only reads is a command of a session.
      if (!this.#mayUseSessions) throw new NotAllowed(NO_SESSIONS);
      return allowed;
    } catch (error) {
      throw this.#refusal(ProposalDropped, error);
    }
  }

  /** @throws ReadFailed */
  query(query: unknown): unknown {
    try {
      return this.#rules.query(query);
    } catch (error) {
      throw this.#refusal(ReadFailed, error);
    }
  }

  event(stream: string, event: StoredEvent): EncodedEvent {
    const { event: view } = this.#rules;
    return view === undefined ? event : this.#views.getOrInsertComputed(event, () => view(stream, event));
  }

  #refusal(Kind: typeof ProposalDropped | typeof ReadFailed, cause: unknown): Error {
    const why = cause instanceof NotAllowed ? cause.message : 'may not make a request of this form';
    const error = new Kind(`the caller ${this.#name} ${why}`, { reason: 'not-allowed' });
    markRefusalOfGate(error);
    this.#node.onCallerRefused(this.#name, error);
    return error;
  }
}
