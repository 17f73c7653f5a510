import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import {
  ADMIN_CHANNEL,
  type AdminAnswer,
  type AdminRequest,
  type CallRequest,
  DATA_WINDOW,
  decodeAdminAnswer,
  encodeAdminRequest,
} from '../../common/admin/protocol.ts';
import { recreateError } from '../../common/admin/remote-error.ts';
import type { KontikiError } from '../../common/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { ClientRefusal, Dial, DialledChannel, DialledReplica } from '../../transport/client-channel.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import type { CallScope } from './call-scope.ts';

type Request = Omit<CallRequest, 'kind' | 'id'>;

/** One attempt of a call on one server. */
export class Exchange {
  /** Whether the request has left this process, so that the server may have executed it. */
  isSent = false;
  /** Whether the server has ended the call with a result or an error. */
  isAnswered = false;
  /** Whether the attempt fails when the server falls silent. The server's first answer clears this. */
  failsIfSilent = false;
  readonly request: CallRequest;
  readonly #link: AdminLink;
  readonly #answers: AdminAnswer[] = [];
  readonly #stopWatching: () => void;
  #failure: KontikiError | null = null;
  #wake = (): void => {};

  constructor(link: AdminLink, request: CallRequest, scope: CallScope) {
    this.#link = link;
    this.request = request;
    this.#stopWatching = scope.onEnd(() => {
      this.#answers.length = 0;
      this.fail(scope.failure);
    });
  }

  /** Yields the call's data and returns its result. A value is acknowledged when the next one is requested. */
  async *read(): AsyncGenerator<unknown, unknown> {
    try {
      for (;;) {
        const answer = this.#answers.shift();
        if (answer?.kind === 'result') return answer.value;
        if (answer?.kind === 'error') throw recreateError(answer.value);
        if (answer !== undefined) {
          yield answer.value;
          if (this.#failure === null) this.#link.send({ kind: 'ack', id: answer.id });
        } else if (this.#failure !== null) throw this.#failure;
        else {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        }
      }
    } finally {
      this.#stopWatching();
      this.#link.release(this);
    }
  }

  onAnswer(answer: AdminAnswer): void {
    if (this.#answers.length > DATA_WINDOW) throw new MalformedFrame('the server ignores flow control');
    this.#answers.push(answer);
    this.failsIfSilent = false;
    if (answer.kind !== 'data') {
      this.isAnswered = true;
      this.#link.release(this);
    }
    this.#wake();
  }

  fail(failure: KontikiError | null): void {
    this.#failure = failure;
    this.#link.release(this);
    this.#wake();
  }
}

/** The admin channel to one server. A link that has closed is not used again. */
export class AdminLink {
  readonly #channel: DialledChannel;
  readonly #exchanges = new Map<number, Exchange>();
  #isOpen = false;
  #lastId = 0;
  readonly #timer: Timer;

  constructor(to: DialledReplica, { clock, dial }: { clock: Clock; dial: Dial }, onClosed: () => void) {
    this.#timer = new Timer(clock);
    let refusal: ClientRefusal | null = null;
    this.#channel = dial(
      to,
      { group: ADMIN_CHANNEL },
      {
        opened: () => {
          this.#isOpen = true;
          for (const exchange of [...this.#exchanges.values()]) this.#start(exchange);
        },
        receive: (message) => {
          const answer = decodeAdminAnswer(message);
          this.#exchanges.get(answer.id)?.onAnswer(answer);
        },
        refused: (reason) => {
          refusal = reason;
        },
        silent: (isSilent) => {
          for (const exchange of [...this.#exchanges.values()])
            if (isSilent && exchange.failsIfSilent)
              exchange.fail(connectionError(null, 'the server does not answer'));
        },
        closed: (why) => {
          this.#isOpen = false;
          onClosed();
          for (const exchange of [...this.#exchanges.values()]) exchange.fail(connectionError(refusal, why));
        },
      },
    );
  }

  /** Starts an attempt, which ends at the latest with `scope`. The scope must be open. */
  call(request: Request, scope: CallScope): Exchange {
    this.#lastId += 1;
    const exchange = new Exchange(this, { ...request, kind: 'call', id: this.#lastId }, scope);
    this.#exchanges.set(this.#lastId, exchange);
    this.#keepAlive();
    if (this.#isOpen) this.#start(exchange);
    return exchange;
  }

  send(request: AdminRequest): void {
    if (this.#isOpen) this.#channel.send(encodeAdminRequest(request));
  }

  /** Forgets an attempt, and cancels it if the server is still working on it. */
  release({ request: { id }, isSent, isAnswered }: Exchange): void {
    if (this.#exchanges.delete(id) && isSent && !isAnswered) this.send({ kind: 'cancel', id });
    if (this.#exchanges.size === 0) this.#timer.stop();
  }

  close(): void {
    this.#channel.close('closed by the client');
  }

  #start(exchange: Exchange): void {
    exchange.isSent = this.#isOpen;
    this.send(exchange.request);
  }

  /** A call can be silent for long, and the connection must still notice a server that has lost power. */
  #keepAlive(): void {
    this.#timer.startIfIdle(KEEP_ALIVE_MS, () => {
      this.#channel.expectNews?.();
      this.#keepAlive();
    });
  }
}

const KEEP_ALIVE_MS = 1000;

function connectionError(refusal: ClientRefusal | null, why: string): KontikiError {
  if (refusal === 'not-trusted') return new AdminRefused(why, { reason: 'not-trusted' });
  // A host does not call this refusal final, because any group might open later. It
  // names the group that it does not serve.
  if (refusal === 'other-version' || why.includes(`group ${ADMIN_CHANNEL}`)) {
    return new AdminRefused(
      'the admin API is not enabled: open the node or host with `serveAdmin`, and upgrade Kontiki if its release lacks that option',
      { reason: 'not-enabled' },
    );
  }
  return new AdminFailed(why, { reason: 'unreachable' });
}
