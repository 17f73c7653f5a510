import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { defaultFrameBytesMax } from '../../transport/frame.ts';
import { OutcomeUnknown, Overloaded, ProposalDropped, ReadFailed } from '../errors.ts';
import { SignalWatchers } from '../requests/abort-signal.ts';
import { AwaitingCaller } from '../requests/caller.ts';
import type { RequestOptions } from '../requests/request.ts';
import type { SessionId } from '../sessions/session-record.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import { parseSessionToken } from '../sessions/session-token.ts';
import { encodeOutcome, failed, type RequestOutcome } from './client-answer.ts';
import { travels } from './client-failure.ts';
import { type ClientRequest, decodeClientRequest } from './client-request.ts';
import { ServedCommand, type TakenRequest } from './served-command.ts';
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
    SignalWatchers.of(this.#signal).add({
      onAborted: () => {
        this.#isGone = true;
      },
    });
  }

  receive(message: Uint8Array): void {
    const { head, request } = decodeClientRequest(message);
    const refused = this.#overload(message.length);
    if (refused !== null) {
      this.#tell(head.id, request.kind, failed(refused));
      return;
    }
    this.#underWay += 1;
    this.#parts.load.requestBytes += message.length;
    const options = { timeoutMs: head.timeoutMs, signal: this.#signal };
    const taken = { id: head.id, kind: request.kind, bytes: message.length };
    if (request.kind === 'command') this.#propose(request, options, taken);
    else this.#carryOut(request, options, (outcome) => this.finish(taken, outcome));
  }

  /** Tells the client what became of a request; once. */
  finish({ id, kind, bytes }: TakenRequest, outcome: RequestOutcome): void {
    this.#underWay -= 1;
    this.#parts.load.requestBytes -= bytes;
    if (!this.#isGone) this.#tell(id, kind, outcome);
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

  /** A read waits for one promise, the node's own: every further one is much, among so many. */
  #carryOut(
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

  #propose(request: RequestOf<'command'>, options: RequestOptions, taken: TakenRequest): void {
    const { session: id, sequence, lowestUnanswered } = request;
    const { node } = this.#parts;
    let command: Uint8Array;
    try {
      command = node.admit(request.command);
    } catch (error) {
      this.finish(taken, failed(new ProposalDropped(`the command was not proposed: ${messageOf(error)}`)));
      return;
    }
    const record = { kind: 'command', id, sequence, lowestUnanswered, command } as const;
    node.propose(record, options, new ServedCommand({ client: this, node, record, taken }));
  }

  #tell(id: number, kind: ClientRequest['kind'], outcome: RequestOutcome): void {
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

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
