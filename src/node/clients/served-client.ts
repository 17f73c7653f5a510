import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { defaultFrameBytesMax } from '../../transport/frame.ts';
import { NotLeader, OutcomeUnknown, Overloaded, ProposalDropped, ReadFailed } from '../errors.ts';
import { onAborted } from '../requests/abort-signal.ts';
import type { RequestOptions } from '../requests/request.ts';
import type { SessionId } from '../sessions/session-record.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import { parseSessionToken } from '../sessions/session-token.ts';
import { encodeOutcome, type RequestOutcome } from './client-answer.ts';
import { failureOf, travels } from './client-failure.ts';
import { type ClientRequest, decodeClientRequest, type RequestHead } from './client-request.ts';
import type { ServingNode } from './serving-node.ts';

/** Requests of one client under way. */
const REQUESTS_MAX = 8192;
/** Bytes of the requests of all clients under way; one always fits. */
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;
/** Bytes of answers that wait for one client; one always fits. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

export interface ServedClientParts {
  readonly node: ServingNode;
  readonly channel: ClientChannel;
  /** Of all clients together. */
  readonly load: { requestBytes: number };
  onClosed(): void;
}

type RequestOf<Kind extends ClientRequest['kind']> = Extract<ClientRequest, { readonly kind: Kind }>;

/** Tells the client what became of its request; once. */
type Finish = (outcome: RequestOutcome) => void;

/** One client. Whatever it does costs no more than the bounds above. */
export class ServedClient implements ChannelOwner {
  readonly #parts: ServedClientParts;
  /** Aborted once nobody waits any more. */
  readonly #gone = new AbortController();
  readonly #signal = this.#gone.signal;
  #isGone = false;
  #underWay = 0;

  constructor(parts: ServedClientParts) {
    this.#parts = parts;
    // The first to hear of it; and while one waits, the signal's listener need not come and go with the requests.
    onAborted(this.#signal, () => {
      this.#isGone = true;
    });
  }

  receive(message: Uint8Array): void {
    const { head, request } = decodeClientRequest(message);
    const refused = this.#overload(message.length);
    if (refused !== null) {
      this.#tell(head, request, failed(refused));
      return;
    }
    const { load } = this.#parts;
    this.#underWay += 1;
    load.requestBytes += message.length;
    const finish = (outcome: RequestOutcome): void => {
      this.#underWay -= 1;
      load.requestBytes -= message.length;
      if (!this.#isGone) this.#tell(head, request, outcome);
    };
    this.#carryOut(request, { timeoutMs: head.timeoutMs, signal: this.#signal }, finish);
  }

  closed(reason: string): void {
    this.#gone.abort(reason);
    this.#parts.onClosed();
  }

  #overload(bytes: number): Overloaded | null {
    const { requestBytes } = this.#parts.load;
    if (this.#underWay >= REQUESTS_MAX) {
      return new Overloaded('pending-requests', `${REQUESTS_MAX} requests of this client are under way`);
    }
    if (requestBytes === 0 || requestBytes + bytes <= REQUEST_BYTES_MAX) return null;
    return new Overloaded('queued-bytes', `requests of clients with ${requestBytes} bytes are under way`);
  }

  /** Reads and commands wait for one promise each, the node's own: every further one is much, among so many. */
  #carryOut(request: ClientRequest, options: RequestOptions, finish: Finish): void {
    if (request.kind === 'command') this.#propose(request, options, finish);
    else if (request.kind === 'read') this.#read(request, options, finish);
    else if (request.kind === 'open-session') this.#openSession(options).catch(failed).then(finish);
    else this.#closeSession(request.session, options).catch(failed).then(finish);
  }

  async #openSession(options: RequestOptions): Promise<RequestOutcome> {
    const token = await this.#parts.node.openSession(options);
    return { kind: 'session-opened', session: parseSessionToken(token).id, window: token.window };
  }

  async #closeSession(id: SessionId, options: RequestOptions): Promise<RequestOutcome> {
    await this.#parts.node.propose({ kind: 'close', id }, options);
    return { kind: 'session-closed' };
  }

  #read(request: RequestOf<'read'>, { timeoutMs, signal }: RequestOptions, finish: Finish): void {
    const { consistency, maxStalenessMs, query } = request;
    const options = {
      timeoutMs,
      signal,
      consistency: consistency ?? undefined,
      maxStalenessMs: maxStalenessMs ?? undefined,
    };
    const onFailed = (error: unknown): void => finish(unanswered(error));
    try {
      this.#parts.node.read(query, options).then((answer) => finish(this.#answered(answer)), onFailed);
    } catch (error) {
      onFailed(error);
    }
  }

  #answered(answer: unknown): RequestOutcome {
    try {
      return { kind: 'answered', payload: this.#parts.node.encodeAnswer(answer) };
    } catch (error) {
      return unanswered(error);
    }
  }

  /**
   * A client takes ProposalDropped for a verdict on the command itself, and sends it again after any other error that leaves it
   * free to: so that is what it is told when the command is none for this node, and not when it got lost on its way.
   */
  #propose(request: RequestOf<'command'>, options: RequestOptions, finish: Finish): void {
    const { session: id, sequence, lowestUnanswered } = request;
    const { node } = this.#parts;
    let command: Uint8Array;
    try {
      command = node.admit(request.command);
    } catch (error) {
      finish(failed(new ProposalDropped(`the command was not proposed: ${messageOf(error)}`)));
      return;
    }
    const record = { kind: 'command', id, sequence, lowestUnanswered, command } as const;
    node.propose(record, options).then(
      (outcome) => {
        const checked = node.checked(record, outcome);
        if (checked instanceof Promise) checked.then(outcomeOf, failed).then(finish);
        else finish(outcomeOf(checked));
      },
      (error) => finish(failed(error instanceof ProposalDropped ? new NotLeader(null) : error)),
    );
  }

  #tell({ id }: RequestHead, { kind }: ClientRequest, outcome: RequestOutcome): void {
    const { channel } = this.#parts;
    const message = encodeOutcome(id, outcome);
    const waiting = channel.queuedBytes;
    const bytesMax = waiting === 0 ? defaultFrameBytesMax : ANSWER_BYTES_MAX - waiting;
    if (message.length <= bytesMax) channel.send(message);
    else if (waiting > 2 * ANSWER_BYTES_MAX) channel.close('it does not read what it is answered');
    else {
      const why = `the answer has ${message.length} bytes, and ${waiting} wait for this client already`;
      const lost = kind === 'read' ? new Overloaded('queued-bytes', why) : new OutcomeUnknown(why);
      channel.send(encodeOutcome(id, failed(lost)));
    }
  }
}

const unanswered = (error: unknown): RequestOutcome =>
  failed(travels(error) ? error : new ReadFailed(`the state machine did not answer: ${messageOf(error)}`));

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

function failed(error: unknown): RequestOutcome {
  return { kind: 'failed', failure: failureOf(error) };
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
