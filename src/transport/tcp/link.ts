import { backoffMs } from '../../platform/backoff.ts';
import { Timer } from '../../platform/timer.ts';
import type { Incarnation, NodeId } from '../../raft/identity.ts';
import { parseAddress } from '../address.ts';
import type { Lane } from '../lane.ts';
import type { TcpContext } from './context.ts';
import { ioTimer } from './liveness/io-timer.ts';
import { GRACE_MS, REDIAL_MS } from './liveness/silence-watch.ts';
import { type CloseInfo, type OutboundRequest, TcpOutbound } from './outbound.ts';
import { UrgentLane } from './urgent-lane.ts';

/**
 * The destination of a link: a replica id at an address. The incarnation is ignored. Two peers that differ
 * only in incarnation are the same process before and after its storage was wiped, so one link serves both.
 */
export interface LinkTarget {
  readonly id: NodeId;
  readonly address: string;
}

/**
 * The callbacks through which the outbound link to one peer (`TcpLink`) notifies its TCP endpoint. A callback
 * is allowed to close the link that called it.
 */
export interface LinkOwner {
  onWelcomed(): void;
  /** Called when a connection attempt fails. */
  onFailed(): void;
  /** Called when the attempt that follows `suspect` gets no answer from the peer. */
  onLost(): void;
}

/**
 * The outbound connections to one peer. This side dials them and sends on them, and the peer sends on
 * connections that it dials itself. Each direction therefore has one owner that decides when to reconnect,
 * and two replicas that dial each other simultaneously need no tie-breaking rule.
 *
 * The data connection determines whether the link is up, and only it emits events. The urgent connection
 * exists only while the data connection does. Otherwise a leader could stay in power through heartbeats while
 * it is unable to replicate entries.
 */
export class TcpLink {
  readonly peer: LinkTarget;
  /** Why the last connection or attempt ended. Null before that, and while the link is up. */
  failure: string | null = null;
  readonly #context: TcpContext;
  readonly #owner: LinkOwner;
  #data: TcpOutbound | null = null;
  #urgent: UrgentLane | null = null;
  /** Whether a silent urgent connection was replaced since the data connection last answered. */
  #hasUrgentDied = false;
  #closed = false;
  /** The timer for the next attempt to open the data connection. */
  readonly #timer: Timer;
  /** The timer for closing a data connection that is silent, or still connecting. */
  readonly #giveUpTimer: Timer;
  /** The number of failed attempts since the last successful handshake. */
  #failures = 0;
  /** The time at which the last connection attempt started. */
  #dialledAt = 0;
  /** True from a call of `suspect` until the peer has shown that it is up, or an attempt has failed. */
  #isSuspected = false;

  /** Creates the outbound link to one peer. The link does not dial until `wake` is called. */
  constructor(context: TcpContext, peer: LinkTarget, owner: LinkOwner) {
    this.#context = context;
    this.#timer = new Timer(context.settings.clock);
    this.#giveUpTimer = ioTimer(context.settings.clock);
    this.peer = peer;
    this.#owner = owner;
  }

  get ready(): boolean {
    return this.#data?.ready === true;
  }

  /**
   * The incarnation (storage identity) that the peer reported in the handshake of the current connection.
   * Null while disconnected.
   */
  get answeredBy(): Incarnation | null {
    return this.#data?.answeredBy?.incarnation ?? null;
  }

  get queuedBytes(): number {
    return (this.#data?.queuedBytes ?? 0) + (this.#urgent?.connection?.queuedBytes ?? 0);
  }

  /**
   * The number of queued bytes that a new message would wait behind on the connection for `lane` (bulk data
   * or urgent messages).
   */
  queuedBytesBefore(lane: Lane): number {
    return this.#connectionFor(lane)?.queuedBytes ?? 0;
  }

  /** Sends a frame. Call it only when `ready` is true. */
  send(frame: Uint8Array, lane: Lane): void {
    this.#connectionFor(lane)?.send(frame);
  }

  /**
   * Dials the peer immediately, skipping any reconnect backoff. Called for the first attempt, and again when the peer
   * has connected to this side, which shows that it is up. Whatever broke its connection may have broken these too, so
   * open connections are checked, and an attempt that still waits for the kernel's next try is made again.
   */
  wake(): void {
    this.#isSuspected = false;
    if (this.#closed) return;
    this.#failures = 0;
    const data = this.#data;
    if (data === null) this.#dial();
    else if (data.isConnecting && this.#context.settings.clock.now() - this.#dialledAt > STUCK_MS) {
      this.#giveUpTimer.startIfIdle(0, () => {
        if (data.isConnecting) data.close('no connection yet, although the peer has connected');
      });
    } else {
      data.check();
      this.#urgent?.connection?.check();
    }
  }

  /**
   * Finds out whether the peer's process is gone, after its last connection to this side has closed. The link dials
   * without a backoff, now or as soon as its own connection closes too.
   */
  suspect(): void {
    this.#isSuspected = true;
    if (!this.#closed && !this.#data) this.#dial();
  }

  close(): void {
    this.#closed = true;
    this.#timer.stop();
    this.#urgent?.close('closed by this side');
    this.#data?.close('closed by this side');
  }

  #connectionFor(lane: Lane): TcpOutbound | null {
    return (lane === 'urgent' && this.#urgent?.connection) || this.#data;
  }

  #dial(): void {
    this.#timer.stop();
    this.#dialledAt = this.#context.settings.clock.now();
    const { id, address } = this.peer;
    const parsed = parseAddress(address);
    if (typeof parsed === 'string') {
      this.#onEnded({ reason: parsed, wasReady: false, refusal: null, malformed: null });
      return;
    }
    const request = { receiver: id, address: parsed, lane: 'data' } as const;
    const data: TcpOutbound = new TcpOutbound(this.#context, request, {
      onReady: () => {
        this.#openUrgentLane(data, request);
        this.#onReady();
      },
      onSilent: () => this.#urgent?.check(),
      onAnswer: () => {
        this.#hasUrgentDied = false;
      },
      onEnded: (ending) => this.#onEnded(ending),
    });
    this.#data = data;
  }

  #onReady(): void {
    this.failure = null;
    this.#failures = 0;
    this.#isSuspected = false;
    this.#hasUrgentDied = false;
    this.#context.noteHandshake(this.peer.id);
    this.#owner.onWelcomed();
    this.#context.emit({ kind: 'connected', peer: this.peer.id });
  }

  #openUrgentLane(data: TcpOutbound, request: OutboundRequest): void {
    this.#urgent = new UrgentLane(
      this.#context,
      { ...request, lane: 'urgent' },
      REDIAL_MS + data.handshakeMs,
      {
        onSilent: () => data.check(),
        onAnswer: (replacesSilent) => this.#onUrgentAnswer(data, replacesSilent),
      },
    );
  }

  /**
   * Closes a silent data connection, once the urgent one has shown that the peer is running and reachable. That loses
   * the data in transit, so a connection that may be only slow is kept, unless the urgent one has died too.
   */
  #onUrgentAnswer(data: TcpOutbound, replacesSilent: boolean): void {
    this.#hasUrgentDied ||= replacesSilent;
    const isDead = (): boolean =>
      data.silence?.isSilent === true && (this.#hasUrgentDied || !data.silence.mayBeSlow);
    if (!isDead()) return;
    this.#giveUpTimer.startIfIdle(GRACE_MS, () => {
      if (isDead()) data.close('it has stopped answering, although the peer answers on another connection');
    });
  }

  #onEnded({ reason, wasReady, refusal, malformed }: CloseInfo): void {
    this.#data = null;
    this.#giveUpTimer.stop();
    this.#urgent?.close('the data connection closed');
    this.#urgent = null;
    if (this.#closed) return;
    this.failure = `${this.peer.address}: ${reason}`;
    // Schedule the next connection attempt before notifying the link's owner. Its callbacks may close this
    // link, and closing must be able to cancel that attempt.
    const { reconnectFromMs: fromMs, reconnectToMs: toMs, random } = this.#context.settings;
    const pauseMs = backoffMs({ fromMs, toMs }, this.#failures, random);
    this.#failures += 1;
    const skipsPause = this.#isSuspected && wasReady;
    this.#timer.start(skipsPause ? 0 : Math.max(0, pauseMs - this.#waitedMs(wasReady)), () => this.#dial());
    if (!wasReady) {
      // A refused handshake shows that a process is running.
      const isLost = this.#isSuspected && refusal === null;
      this.#isSuspected = false;
      if (isLost) this.#owner.onLost();
      this.#owner.onFailed();
    }
    const { id, address } = this.peer;
    if (refusal !== null) {
      this.#context.emitRefusal(id, address, { reason: refusal, message: reason });
      return;
    }
    if (malformed !== null) {
      this.#context.emit({ kind: 'bad-frame', peer: id, address, reason: malformed });
    }
    const message = wasReady ? reason : `cannot connect to ${address}: ${reason}`;
    this.#context.emit({ kind: 'disconnected', peer: id, reason: message });
  }

  /**
   * Returns the time to deduct from the reconnect backoff: the handshake timeout if the last attempt timed
   * out, and otherwise 0. Attempts to reach a machine that is down time out instead of failing at once, so
   * without the deduction a rebooted machine would be found later than a restarted process.
   */
  #waitedMs(wasReady: boolean): number {
    const { clock, handshakeTimeoutMs } = this.#context.settings;
    return !wasReady && clock.now() - this.#dialledAt >= handshakeTimeoutMs ? handshakeTimeoutMs : 0;
  }
}

/** A reachable peer accepts a TCP connection within this time, from anywhere in the world. */
const STUCK_MS = 1000;
