import type { Clock, TimerHandle } from '../../platform/clock.ts';
import type { NodeId } from '../../raft/identity.ts';
import { type Address, parseAddress } from '../address.ts';
import type { ClientHello, Dial, DialledChannel, DialOwner } from '../client-channel.ts';
import {
  clientProtocolVersion,
  decodeClientAnswer,
  encodeClientHello,
  firstClientProtocolVersion,
} from '../client-handshake.ts';
import { newCounters } from '../counters.ts';
import { defaultFrameBytesMax, encodeFrame } from '../frame.ts';
import { FramedSocket } from './framed-socket.ts';
import { type Activity, KeepAlive } from './keep-alive.ts';
import { eachMessage, MessageBatch } from './message-batch.ts';
import { openSocket } from './open-socket.ts';
import type { TlsLinks } from './tls.ts';

export interface TcpDialSettings {
  readonly clock: Clock;
  /** Null if connections are not encrypted. */
  readonly tls: TlsLinks | null;
  readonly handshakeTimeoutMs: number;
  readonly keepAliveMs: number;
}

/**
 * Returns a `Dial` that connects a client to replicas that use `tcpTransport`. All connections of one client
 * are pinged while any of them is in use. If several machines lose power together, the client therefore
 * detects all the failures at once, and not one by one as it fails over.
 */
export function tcpDial(settings: TcpDialSettings): Dial {
  const activity = { sends: 0 };
  return (to, hello, owner) => {
    const address = parseAddress(to.address);
    if (typeof address !== 'string') {
      const open = (version: number): TcpClientChannel =>
        new TcpClientChannel(settings, activity, { address, id: to.id, hello, owner, version, fallBack });
      const fallBack = (): void => {
        channel = open(firstClientProtocolVersion);
      };
      let channel = open(clientProtocolVersion);
      return {
        send: (message) => channel.send(message),
        get queuedBytes() {
          return channel.queuedBytes;
        },
        close: (reason) => channel.close(reason),
        expectNews: () => channel.expectNews(),
      };
    }
    queueMicrotask(() => owner.closed(address));
    return { send: () => {}, queuedBytes: 0, close: () => {} };
  };
}

interface DialRequest {
  readonly id: NodeId;
  readonly address: Address;
  readonly hello: ClientHello;
  readonly owner: DialOwner;
  readonly version: number;
  /** Called instead of `owner.closed` if the replica speaks only the first protocol version. */
  readonly fallBack: () => void;
}

class TcpClientChannel implements DialledChannel {
  readonly #request: DialRequest;
  readonly #clock: Clock;
  readonly #socket: FramedSocket;
  readonly #batch: MessageBatch;
  readonly #keepAlive: KeepAlive;
  readonly #timer: TimerHandle;
  #isOpen = false;
  #isClosed = false;
  #needsFirstVersion = false;

  constructor(settings: TcpDialSettings, activity: Activity, request: DialRequest) {
    const { clock, tls, handshakeTimeoutMs } = settings;
    this.#request = request;
    this.#clock = clock;
    const { address, id } = request;
    const { socket, explain } = openSocket(address, id, tls, () => {
      this.#socket.write(encodeFrame(encodeClientHello(request.hello, request.version)));
    });
    socket.setKeepAlive(true, KEEP_ALIVE_AFTER_MS);
    this.#socket = new FramedSocket(socket, newCounters(), {
      onFrame: (body) => this.#onFrame(body),
      onMalformed: (reason) => this.#socket.destroy(`the server is not a kontiki replica: ${reason}`),
      onClosed: (reason) => this.#onClosed(explain(reason)),
    });
    this.#batch = new MessageBatch(this.#socket, request.version);
    this.#keepAlive = new KeepAlive(this.#socket, settings, activity);
    this.#timer = clock.setTimer(handshakeTimeoutMs, () => {
      this.#socket.destroy(`no response within ${handshakeTimeoutMs} ms`);
    });
  }

  get queuedBytes(): number {
    return this.#batch.queuedBytes;
  }

  send(message: Uint8Array): void {
    this.#keepAlive.noteSent();
    this.#batch.send(message);
  }

  expectNews(): void {
    this.#keepAlive.noteSent();
  }

  close(reason: string): void {
    this.#batch.close(reason);
  }

  #onFrame(body: Uint8Array): void {
    if (!this.#isOpen) {
      this.#onAnswer(body);
      return;
    }
    this.#keepAlive.noteReceived();
    if (body.length > 0) eachMessage(body, this.#receive);
  }

  readonly #receive = (message: Uint8Array): void => {
    if (!this.#isClosed) this.#request.owner.receive(message);
  };

  #onAnswer(body: Uint8Array): void {
    const answer = decodeClientAnswer(body);
    const { id } = this.#request;
    if ('refused' in answer) {
      this.#needsFirstVersion =
        answer.needsFirstVersion && this.#request.version !== firstClientProtocolVersion;
      this.#socket.destroy(answer.refused);
    } else if (answer.id !== id)
      this.#socket.destroy(`expected ${id} at this address, but ${answer.id} answered`);
    else {
      this.#isOpen = true;
      this.#clock.clearTimer(this.#timer);
      this.#socket.acceptBodiesUpTo(defaultFrameBytesMax);
      this.#keepAlive.start();
      this.#request.owner.opened(answer);
    }
  }

  #onClosed(reason: string): void {
    this.#isClosed = true;
    this.#clock.clearTimer(this.#timer);
    this.#keepAlive.stop();
    if (this.#needsFirstVersion) this.#request.fallBack();
    else this.#request.owner.closed(reason);
  }
}

/**
 * The idle time before TCP keep-alive probes start, so that a NAT or firewall does not drop an unused
 * connection.
 */
const KEEP_ALIVE_AFTER_MS = 60_000;
