import { encodeOutcome, failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { isSerializableError } from '../../common/client-protocol/client-failure.ts';
import { type ClientRequest, decodeClientRequest } from '../../common/client-protocol/client-request.ts';
import { OutcomeUnknown, Overloaded, ProposalDropped, ReadFailed } from '../../common/errors.ts';
import { SignalWatchers } from '../../common/requests/abort-signal.ts';
import { AwaitingCaller } from '../../common/requests/caller.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { SessionId } from '../../common/sessions/session-record.ts';
import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { defaultFrameBytesMax } from '../../transport/frame.ts';
import { parseSessionToken } from '../sessions/session-token.ts';
import { type AcceptedRequest, ServedCommand } from './served-command.ts';
import type { ServingNode } from './serving-node.ts';

/** The maximum number of in-flight requests per client. */
const REQUESTS_MAX = 8192;
/** The maximum total size of the in-flight requests of all clients. A single request is always accepted. */
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;
/**
 * The maximum size of the answers queued for one client. An answer to an empty queue may be as large as a
 * frame.
 */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

export interface ServedClientParts {
  readonly node: ServingNode;
  readonly channel: ClientChannel;
  /** The total size of the in-flight requests, shared by all clients of the node. */
  readonly load: { requestBytes: number };
  onClosed(): void;
}

type RequestOf<Kind extends ClientRequest['kind']> = Extract<ClientRequest, { readonly kind: Kind }>;

type Finish = (outcome: RequestOutcome) => void;

/**
 * The server side of one client connection. The limits above bound the resources that a client can consume.
 */
export class ServedClient implements ChannelOwner {
  readonly #parts: ServedClientParts;
  /** Aborted when the connection closes, which ends the client's pending requests. */
  readonly #disconnect = new AbortController();
  readonly #signal = this.#disconnect.signal;
  #isDisconnected = false;
  #inFlight = 0;

  constructor(parts: ServedClientParts) {
    this.#parts = parts;
    // Register this watcher first, so that the flag is set before any request is aborted. It also keeps the
    // signal's listener installed, instead of adding and removing it with each request.
    SignalWatchers.of(this.#signal).add({
      onAborted: () => {
        this.#isDisconnected = true;
      },
    });
  }

  receive(message: Uint8Array): void {
    const { head, request } = decodeClientRequest(message);
    const refused = this.#overload(message.length);
    if (refused !== null) {
      this.#sendOutcome(head.id, request.kind, failed(refused));
      return;
    }
    this.#inFlight += 1;
    this.#parts.load.requestBytes += message.length;
    const options = { timeoutMs: head.timeoutMs, signal: this.#signal };
    const accepted = { id: head.id, kind: request.kind, bytes: message.length };
    if (request.kind === 'command') this.#propose(request, options, accepted);
    else this.#handle(request, options, (outcome) => this.finish(accepted, outcome));
  }

  /** Sends the outcome of a request to the client. Must be called exactly once per accepted request. */
  finish({ id, kind, bytes }: AcceptedRequest, outcome: RequestOutcome): void {
    this.#inFlight -= 1;
    this.#parts.load.requestBytes -= bytes;
    if (!this.#isDisconnected) this.#sendOutcome(id, kind, outcome);
  }

  closed(reason: string): void {
    this.#disconnect.abort(reason);
    this.#parts.onClosed();
  }

  #overload(bytes: number): Overloaded | null {
    const { requestBytes } = this.#parts.load;
    if (this.#inFlight >= REQUESTS_MAX) {
      return new Overloaded('pending-requests', `this client already has ${REQUESTS_MAX} requests in flight`);
    }
    if (requestBytes === 0 || requestBytes + bytes <= REQUEST_BYTES_MAX) return null;
    return new Overloaded(
      'queued-bytes',
      `the client requests in flight already total ${requestBytes} bytes`,
    );
  }

  /**
   * Handles any request except a command. A read uses only the promise that the node returns, because extra
   * promises are costly at high request rates.
   */
  #handle(
    request: Exclude<ClientRequest, RequestOf<'command'>>,
    options: RequestOptions,
    finish: Finish,
  ): void {
    if (request.kind === 'read') this.#read(request, options, finish);
    else if (request.kind === 'open-session') this.#openSession(options).catch(failed).then(finish);
    else this.#closeSession(request.session, options).catch(failed).then(finish);
  }

  async #openSession(options: RequestOptions): Promise<RequestOutcome> {
    const token = await this.#parts.node.openSession(options);
    return { kind: 'session-opened', session: parseSessionToken(token).id, window: token.window };
  }

  async #closeSession(id: SessionId, options: RequestOptions): Promise<RequestOutcome> {
    const caller = new AwaitingCaller<SessionOutcome>();
    this.#parts.node.propose({ kind: 'close', id }, options, caller);
    await caller.promise;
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
    const onFailed = (error: unknown): void => finish(readFailure(error));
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
      return readFailure(error);
    }
  }

  #propose(request: RequestOf<'command'>, options: RequestOptions, accepted: AcceptedRequest): void {
    const { session: id, sequence, lowestUnanswered } = request;
    const { node } = this.#parts;
    let command: Uint8Array;
    try {
      command = node.admit(request.command);
    } catch (error) {
      this.finish(accepted, failed(new ProposalDropped(`the command was not proposed: ${messageOf(error)}`)));
      return;
    }
    const record = { kind: 'command', id, sequence, lowestUnanswered, command } as const;
    node.propose(record, options, new ServedCommand({ client: this, node, record, accepted }));
  }

  #sendOutcome(id: number, kind: ClientRequest['kind'], outcome: RequestOutcome): void {
    const { channel } = this.#parts;
    const message = encodeOutcome(id, outcome);
    const waiting = channel.queuedBytes;
    const bytesMax = waiting === 0 ? defaultFrameBytesMax : ANSWER_BYTES_MAX - waiting;
    if (message.length <= bytesMax) channel.send(message);
    else if (waiting > 2 * ANSWER_BYTES_MAX) channel.close('the client is not reading its answers');
    else {
      const why = `the answer is too large to send: it has ${message.length} bytes, and ${waiting} bytes are already queued for this client`;
      const lost = kind === 'read' ? new Overloaded('queued-bytes', why) : new OutcomeUnknown(why);
      channel.send(encodeOutcome(id, failed(lost)));
    }
  }
}

const readFailure = (error: unknown): RequestOutcome =>
  failed(isSerializableError(error) ? error : new ReadFailed(`the query failed: ${messageOf(error)}`));

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
