import {
  encodeOutcome,
  failed,
  isExtendedVersion,
  type RequestOutcome,
} from '../../common/client-protocol/client-answer.ts';
import { isSerializableError } from '../../common/client-protocol/client-failure.ts';
import { type ClientRequest, decodeClientRequest } from '../../common/client-protocol/client-request.ts';
import { NotLeader, OutcomeUnknown, Overloaded, ProposalDropped, ReadFailed } from '../../common/errors.ts';
import { SignalWatchers } from '../../common/requests/abort-signal.ts';
import { AwaitingCaller, type Caller } from '../../common/requests/caller.ts';
import type { ProposeOptions } from '../../common/requests/request.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { SessionId, Unstamped } from '../../common/sessions/session-record.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { defaultFrameBytesMax } from '../../transport/frame.ts';
import type { ServedReadOptions } from '../requests/read-queue.ts';
import { parseSessionToken } from '../sessions/session-token.ts';
import type { ServingNode } from './serving-node.ts';

/** The maximum number of in-flight requests per client. */
const REQUESTS_MAX = 8192;
/**
 * The maximum total size of the in-flight requests of all clients. A request of any size is accepted if it is
 * the only one.
 */
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;
/**
 * The maximum total size of the answers queued for one client. If nothing is queued, one answer may exceed
 * this, up to the transport's frame size limit.
 */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

type RequestOf<Kind extends ClientRequest['kind']> = Extract<ClientRequest, { readonly kind: Kind }>;

type Finish = (outcome: RequestOutcome) => void;

/**
 * The server side of one client connection. It limits the number and size of in-flight requests and the size
 * of queued answers, which bounds the resources that a client can consume.
 */
export class ServedClient implements ChannelOwner {
  readonly #node: ServingNode;
  readonly #channel: ClientChannel;
  /** Aborted when the connection closes, which ends the client's pending requests. */
  readonly #disconnect = new AbortController();
  readonly #signal = this.#disconnect.signal;
  #isDisconnected = false;
  #inFlight = 0;

  constructor(node: ServingNode, channel: ClientChannel) {
    this.#node = node;
    this.#channel = channel;
    // Register this abort watcher before any request registers its own, so that `#isDisconnected` is already
    // set when a disconnect aborts the requests. The watcher also keeps the abort signal's listener
    // installed, which would otherwise be added and removed with each request.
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
    this.#node.requestBytes += message.length;
    // Always let this replica forward the client's command to the leader. A client contacts the leader
    // directly if it can, so it uses a follower only when it cannot reach the leader.
    const options = {
      timeoutMs: head.timeoutMs,
      signal: this.#signal,
      forward: true,
      appliedIndexMin: head.appliedIndexMin,
    };
    const accepted = { id: head.id, kind: request.kind, bytes: message.length };
    if (request.kind === 'command') this.#propose(request, options, accepted);
    else this.#handle(request, options, (outcome) => this.finish(accepted, outcome));
  }

  /** Sends the outcome of a request to the client. Must be called exactly once per accepted request. */
  finish({ id, kind, bytes }: AcceptedRequest, outcome: RequestOutcome): void {
    this.#inFlight -= 1;
    this.#node.requestBytes -= bytes;
    if (!this.#isDisconnected) this.#sendOutcome(id, kind, outcome);
  }

  closed(reason: string): void {
    this.#disconnect.abort(reason);
    this.#node.channels.delete(this.#channel);
  }

  #overload(bytes: number): Overloaded | null {
    const { requestBytes } = this.#node;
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
   * Handles any client request except a command. Reads chain as few promises as possible onto the one that
   * `node.read` returns, because extra promises are costly at high request rates.
   */
  #handle(
    request: Exclude<ClientRequest, RequestOf<'command'>>,
    options: ProposeOptions & ServedReadOptions,
    finish: Finish,
  ): void {
    if (request.kind === 'read') this.#read(request, options, finish);
    else if (request.kind === 'open-session') this.#openSession(options).catch(failed).then(finish);
    else this.#closeSession(request.session, options).catch(failed).then(finish);
  }

  async #openSession(options: ProposeOptions): Promise<RequestOutcome> {
    const token = await this.#node.api.session(options).then((session) => session.token);
    return { kind: 'session-opened', session: parseSessionToken(token).id, window: token.window };
  }

  async #closeSession(id: SessionId, options: ProposeOptions): Promise<RequestOutcome> {
    const caller = new AwaitingCaller<SessionOutcome>();
    this.#node.sessions.attempt({ kind: 'close', id }, options, caller);
    await caller.promise;
    return { kind: 'session-closed' };
  }

  #read(
    request: RequestOf<'read'>,
    { timeoutMs, signal, appliedIndexMin }: ServedReadOptions,
    finish: Finish,
  ): void {
    const { consistency, maxStalenessMs, query } = request;
    const options = {
      timeoutMs,
      signal,
      appliedIndexMin,
      consistency: consistency ?? undefined,
      maxStalenessMs: maxStalenessMs ?? undefined,
    };
    const onFailed = (error: unknown): void => finish(readFailure(error));
    try {
      const { api, queries } = this.#node;
      api.read(queries.decode(query), options).then((answer) => finish(this.#answered(answer)), onFailed);
    } catch (error) {
      onFailed(error);
    }
  }

  #answered(answer: unknown): RequestOutcome {
    try {
      return { kind: 'answered', payload: this.#node.answers.encode(answer) };
    } catch (error) {
      return readFailure(error);
    }
  }

  #propose(request: RequestOf<'command'>, options: ProposeOptions, accepted: AcceptedRequest): void {
    const { session: id, sequence, lowestUnanswered } = request;
    const node = this.#node;
    let command: Uint8Array;
    try {
      command = node.admit(request.command);
    } catch (error) {
      const reason = isInstance(error, ProposalDropped) ? error.reason : 'undecodable';
      this.finish(
        accepted,
        failed(new ProposalDropped(`the command was not proposed: ${messageOf(error)}`, { reason })),
      );
      return;
    }
    const record = { kind: 'command', id, sequence, lowestUnanswered, command } as const;
    node.sessions.attempt(record, options, new ServedCommand(this, node, record, accepted));
  }

  #sendOutcome(id: number, kind: ClientRequest['kind'], outcome: RequestOutcome): void {
    const channel = this.#channel;
    const index = isExtendedVersion(channel.version) ? this.#node.answeredIndex : undefined;
    const message = encodeOutcome(id, outcome, index);
    const waiting = channel.queuedBytes;
    const bytesMax = waiting === 0 ? defaultFrameBytesMax : ANSWER_BYTES_MAX - waiting;
    if (message.length <= bytesMax) channel.send(message);
    else if (waiting > 2 * ANSWER_BYTES_MAX) channel.close('the client is not reading its answers');
    else {
      const why = `the answer is too large to send: it has ${message.length} bytes, and ${waiting} bytes are already queued for this client`;
      const lost =
        kind === 'read'
          ? new Overloaded('queued-bytes', why)
          : new OutcomeUnknown(why, { reason: 'result-unavailable' });
      channel.send(encodeOutcome(id, failed(lost), index));
    }
  }
}

const readFailure = (error: unknown): RequestOutcome =>
  failed(
    isSerializableError(error)
      ? error
      : new ReadFailed(`the query failed: ${messageOf(error)}`, { reason: 'query-failed' }),
  );

/** A client request that the replica has accepted and not yet answered. */
interface AcceptedRequest {
  readonly id: number;
  readonly kind: ClientRequest['kind'];
  /** The size of the request message, in bytes. */
  readonly bytes: number;
}

/** Waits for a command on a client's behalf, and converts its outcome to an answer in the client protocol. */
class ServedCommand implements Caller<SessionOutcome> {
  readonly #client: ServedClient;
  readonly #node: ServingNode;
  readonly #record: Unstamped;
  readonly #accepted: AcceptedRequest;

  constructor(client: ServedClient, node: ServingNode, record: Unstamped, accepted: AcceptedRequest) {
    this.#client = client;
    this.#node = node;
    this.#record = record;
    this.#accepted = accepted;
  }

  resolve(outcome: SessionOutcome): void {
    const checked = this.#node.sessions.checkRetry(this.#record, outcome);
    if (checked instanceof Promise) this.#finishAfter(checked);
    else this.#finish(outcomeOf(checked));
  }

  /**
   * Reports a failed proposal to the client. A client gives up on a command after `ProposalDropped`, but
   * retries after `NotLeader`. So `ProposalDropped` is reserved for commands that this node cannot accept at
   * all, and a proposal that was merely lost is reported as `NotLeader`.
   */
  reject(error: unknown): void {
    this.#finish(failed(error instanceof ProposalDropped ? new NotLeader(null) : error));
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
      return failed(new Error(`unexpected outcome for a session command: ${outcome.kind}`));
  }
}

const resultDropped: RequestOutcome = {
  kind: 'refused',
  reason: 'result-dropped',
  why: 'its result could not be stored or sent',
};
