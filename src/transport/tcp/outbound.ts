import type { Timer } from '../../platform/timer.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Address } from '../address.ts';
import type { HandshakeRefusal, TransportIdentity } from '../contract.ts';
import { countRefusal } from '../counters.ts';
import { MalformedFrame } from '../errors.ts';
import { encodeFrame } from '../frame.ts';
import { decodeWelcome, encodeHello, judgeAnswer } from '../handshake.ts';
import type { Lane } from '../lane.ts';
import type { TcpContext } from './context.ts';
import { FramedSocket } from './framed-socket.ts';
import { ioTimer } from './liveness/io-timer.ts';
import { KeepAlive } from './liveness/keep-alive.ts';
import { SilenceWatch } from './liveness/silence-watch.ts';
import { openSocket } from './open-socket.ts';

export interface OutboundRequest {
  readonly receiver: NodeId;
  readonly address: Address;
  readonly lane: Lane;
  /** The identity to present in the handshake. Defaults to that of the local endpoint. */
  readonly sender?: TransportIdentity;
}

/** Describes why a connection closed or could not be established. */
export interface CloseInfo {
  readonly reason: string;
  readonly wasReady: boolean;
  /**
   * The kind of refusal if the connection ended because its handshake was refused, otherwise null. The
   * `reason` field then holds the refusal's message.
   */
  readonly refusal: HandshakeRefusal | null;
  /**
   * What was wrong with the frame, if the connection ended because an invalid frame arrived after the
   * handshake. Otherwise null.
   */
  readonly malformed: string | null;
}

export interface OutboundOwner {
  onReady?(): void;
  /** Called when the peer has stopped answering. The connection stays open. */
  onSilent?(): void;
  /** Called with each answer after the handshake. */
  onAnswer?(): void;
  /** Called when the connection has ended, even if this side closed it. No other callback follows. */
  onEnded(ending: CloseInfo): void;
}

/**
 * One connection that this side dials and sends on. It ends when the socket closes, an invalid frame arrives,
 * or the peer stops answering keep-alive pings.
 */
export class TcpOutbound {
  /** How long the connection and its handshake took, which is at least two round trips. */
  handshakeMs = 0;
  /** Null until the handshake succeeds. */
  silence: SilenceWatch | null = null;
  readonly #context: TcpContext;
  readonly #request: OutboundRequest;
  readonly #owner: OutboundOwner;
  readonly #socket: FramedSocket;
  readonly #dialledAt: number;
  #isConnecting = true;
  #sentHello = false;
  #unsolicitedFrames = 0;
  /** The number of replies that are still due, up to that for the ping of the last `check`. */
  #repliesDue = 0;
  #answeredBy: TransportIdentity | null = null;
  /** The timer for the handshake timeout. */
  readonly #timer: Timer;
  readonly #keepAlive: KeepAlive;
  #refusal: HandshakeRefusal | null = null;
  #malformed: string | null = null;

  constructor(context: TcpContext, request: OutboundRequest, owner: OutboundOwner) {
    this.#context = context;
    this.#request = request;
    this.#owner = owner;
    const { socket, explain } = openSocket(request.address, request.receiver, context.settings, () =>
      this.#sendHello(),
    );
    socket.once('connect', () => {
      this.#isConnecting = false;
    });
    this.#socket = new FramedSocket(socket, context.counters, {
      onFrame: (body) => this.#onFrame(body),
      onMalformed: (reason) => this.#onMalformed(reason),
      onClosed: (reason) => this.#onClosed(explain(reason)),
    });
    this.#keepAlive = new KeepAlive(this.#socket, context.settings);
    this.#keepAlive.onPing = () => this.silence?.noteSent(0);
    const { clock, handshakeTimeoutMs } = context.settings;
    this.#dialledAt = clock.now();
    this.#timer = ioTimer(clock);
    this.#timer.start(handshakeTimeoutMs, () => this.#onTimeout());
  }

  get ready(): boolean {
    return this.#answeredBy !== null;
  }

  /**
   * True until the TCP connection is established. Only until then can the attempt be abandoned unnoticed: to the
   * peer, a TLS handshake that is broken off looks like a rejection of its certificate.
   */
  get isConnecting(): boolean {
    return this.#isConnecting;
  }

  /** Whether the hello was sent. When the peer reads it, it closes this side's previous connection of the same lane. */
  get hasSentHello(): boolean {
    return this.#sentHello;
  }

  /** The identity that the peer reported in its handshake response. Null until the handshake succeeds. */
  get answeredBy(): TransportIdentity | null {
    return this.#answeredBy;
  }

  /** Whether the ping of the last `check` is unanswered. Replies have no ids, but they arrive in order. */
  get isBeingChecked(): boolean {
    return this.#repliesDue > 0;
  }

  get queuedBytes(): number {
    return this.#socket.queuedBytes;
  }

  /** Sends a frame. Call it only when `ready` is true. */
  send(frame: Uint8Array): void {
    this.#keepAlive.noteSent();
    // Urgent messages are too small to hold up a ping.
    this.silence?.noteSent(this.#request.lane === 'data' ? frame.length : 0);
    this.#socket.write(frame);
  }

  /** Pings the peer now, because there is a reason to doubt the connection. */
  check(): void {
    if (this.silence === null) return;
    this.silence.noteSent(0);
    this.#keepAlive.noteSent();
    this.#keepAlive.ping();
    // Each ping in transit lowers `unsolicited` by one from its highest value.
    this.#repliesDue = this.#unsolicitedFrames - this.#keepAlive.unsolicited;
  }

  close(reason: string): void {
    this.#socket.destroy(reason);
  }

  #sendHello(): void {
    this.#sentHello = true;
    const { receiver, lane, sender = this.#context.identity } = this.#request;
    this.#socket.write(encodeFrame(encodeHello({ sender, receiver, lane })));
  }

  #onFrame(body: Uint8Array): void {
    if (this.ready) {
      if (body.length > 0)
        throw new MalformedFrame(`expected a keep-alive frame, but received ${body.length} bytes`);
      this.#keepAlive.noteReceived();
      this.silence?.noteReceived();
      if (this.#repliesDue > 0) this.#repliesDue -= 1;
      this.#unsolicitedFrames = Math.max(this.#unsolicitedFrames, this.#keepAlive.unsolicited);
      this.#owner.onAnswer?.();
      return;
    }
    const refusal = judgeAnswer(body, this.#request.receiver, this.#context.identity);
    if (refusal) this.#refused(refusal.reason, refusal.message);
    else this.#onWelcome(decodeWelcome(body));
  }

  #onWelcome(identity: TransportIdentity): void {
    this.#answeredBy = identity;
    this.#timer.stop();
    this.#keepAlive.start();
    const { clock, keepAliveMs } = this.#context.settings;
    this.handshakeMs = Math.ceil(clock.now() - this.#dialledAt);
    this.silence = new SilenceWatch(
      clock,
      {
        ping: () => this.#keepAlive.ping(),
        onChange: (isSilent) => {
          if (isSilent) this.#owner.onSilent?.();
        },
      },
      {
        patienceMs: Math.max(PATIENCE_MS, keepAliveMs / 2) + this.handshakeMs,
        roundTripMsMax: () => this.#context.electionTimeoutMinMs(this.#request.receiver),
        expectsReceipt: true,
      },
    );
    this.#owner.onReady?.();
  }

  #onTimeout(): void {
    const { handshakeTimeoutMs } = this.#context.settings;
    if (this.#sentHello) {
      this.#refused('timeout', `no response to the handshake within ${handshakeTimeoutMs} ms`);
    } else {
      this.#socket.destroy(`no connection within ${handshakeTimeoutMs} ms`);
    }
  }

  #onMalformed(reason: string): void {
    if (!this.ready) {
      this.#refused('not-kontiki', `the response is not a Kontiki handshake: ${reason}`);
      return;
    }
    this.#context.counters.badFrames += 1;
    this.#malformed = reason;
    this.#socket.destroy(`bad frame: ${reason}`);
  }

  #refused(reason: HandshakeRefusal, message: string): void {
    countRefusal(this.#context.counters, reason);
    this.#refusal = reason;
    this.#socket.destroy(message);
  }

  #onClosed(reason: string): void {
    this.#timer.stop();
    this.#keepAlive.stop();
    this.silence?.stop();
    this.#owner.onEnded({ reason, wasReady: this.ready, refusal: this.#refusal, malformed: this.#malformed });
  }
}

/** This is shorter than a client's patience, because a connection is replaced only if another one answers. */
const PATIENCE_MS = 1000;
