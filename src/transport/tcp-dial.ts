import { connect } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Clock, TimerHandle } from '../doors/clock.ts';
import type { NodeId } from '../raft/identity.ts';
import { type Address, parseAddress } from './address.ts';
import type { ClientHello, Dial, DialledChannel, DialOwner } from './client-channel.ts';
import { decodeClientAnswer, encodeClientHello } from './client-handshake.ts';
import { newCounters } from './counters.ts';
import { defaultFrameBytesMax, encodeFrame } from './frame.ts';
import { FramedSocket } from './framed-socket.ts';
import { LifeWatch, type Use } from './life-watch.ts';
import { eachMessage, MessageBatch } from './message-batch.ts';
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
  const use = { sends: 0 };
  return (to, hello, owner) => {
    const address = parseAddress(to.address);
    if (typeof address !== 'string')
      return new TcpDialled(settings, use, { address, id: to.id, hello, owner });
    queueMicrotask(() => owner.closed(address));
    return { send: () => {}, queuedBytes: 0, close: () => {} };
  };
}

interface Call {
  readonly id: NodeId;
  readonly address: Address;
  readonly hello: ClientHello;
  readonly owner: DialOwner;
}

class TcpDialled implements DialledChannel {
  readonly #call: Call;
  readonly #clock: Clock;
  readonly #socket: FramedSocket;
  readonly #batch: MessageBatch;
  readonly #life: LifeWatch;
  readonly #timer: TimerHandle;
  #isOpen = false;
  #isOver = false;

  constructor(settings: TcpDialSettings, use: Use, call: Call) {
    const { clock, tls, handshakeTimeoutMs } = settings;
    this.#call = call;
    this.#clock = clock;
    const { address, id } = call;
    const socket = tls?.dial(address, id) ?? connect({ ...address, noDelay: true });
    socket.setKeepAlive(true, KEEP_ALIVE_AFTER_MS);
    this.#socket = new FramedSocket(socket, newCounters(), {
      onFrame: (body) => this.#onFrame(body),
      onMalformed: (reason) => this.#socket.destroy(`the server is not a kontiki replica: ${reason}`),
      onClosed: (reason) => this.#onClosed(reason),
    });
    this.#batch = new MessageBatch(this.#socket);
    this.#life = new LifeWatch(this.#socket, settings, use);
    socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => {
      this.#socket.write(encodeFrame(encodeClientHello(call.hello)));
    });
    this.#timer = clock.setTimer(handshakeTimeoutMs, () => {
      this.#socket.destroy(`no response within ${handshakeTimeoutMs} ms`);
    });
  }

  get queuedBytes(): number {
    return this.#batch.queuedBytes;
  }

  send(message: Uint8Array): void {
    this.#life.noteSent();
    this.#batch.add(message);
  }

  expectNews(): void {
    this.#life.noteSent();
  }

  close(reason: string): void {
    this.#batch.flush();
    this.#socket.destroySoon(reason);
  }

  #onFrame(body: Uint8Array): void {
    if (!this.#isOpen) {
      this.#onAnswer(body);
      return;
    }
    this.#life.noteHeard();
    if (body.length > 0) eachMessage(body, this.#receive);
  }

  readonly #receive = (message: Uint8Array): void => {
    if (!this.#isOver) this.#call.owner.receive(message);
  };

  #onAnswer(body: Uint8Array): void {
    const answer = decodeClientAnswer(body);
    const { id } = this.#call;
    if ('refused' in answer) this.#socket.destroy(answer.refused);
    else if (answer.id !== id)
      this.#socket.destroy(`expected ${id} at this address, but ${answer.id} answered`);
    else {
      this.#isOpen = true;
      this.#clock.clearTimer(this.#timer);
      this.#socket.acceptBodiesUpTo(defaultFrameBytesMax);
      this.#life.begin();
      this.#call.owner.opened(answer);
    }
  }

  #onClosed(reason: string): void {
    this.#isOver = true;
    this.#clock.clearTimer(this.#timer);
    this.#life.end();
    this.#call.owner.closed(reason);
  }
}

/**
 * The idle time before TCP keep-alive probes start, so that a NAT or firewall does not drop an unused
 * connection.
 */
const KEEP_ALIVE_AFTER_MS = 60_000;
