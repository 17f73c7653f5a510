import type { Timer } from '../../platform/timer.ts';
import type { TcpContext } from './context.ts';
import { ioTimer } from './liveness/io-timer.ts';
import { type OutboundRequest, TcpOutbound } from './outbound.ts';

export interface UrgentLaneOwner {
  /** Called when the connection has stopped answering. */
  onSilent(): void;
  /**
   * Called when the peer has answered a handshake, or a ping that is no older than the last `check`.
   *
   * @param replacesSilent - Whether a new connection got this answer, while the previous one got none.
   */
  onAnswer(replacesSilent: boolean): void;
}

/**
 * The second connection to a peer, for urgent messages such as heartbeats. Its failures emit no events,
 * because those messages then simply use the data connection.
 *
 * A connection can be silent although the peer is reachable. A firewall may have forgotten it, and after a
 * partition TCP waits for about as long again before it retransmits. A new connection has neither problem, so
 * this class dials one beside a silent one, and uses whichever answers first. A slow link delays both alike.
 * For a paused peer the exchange is needless, but it can lose only the small messages in transit, which Raft
 * repeats.
 */
export class UrgentLane {
  readonly #context: TcpContext;
  readonly #request: OutboundRequest;
  readonly #owner: UrgentLaneOwner;
  readonly #redialMs: number;
  readonly #timer: Timer;
  #connection: TcpOutbound | null = null;
  #attempt: TcpOutbound | null = null;
  /** True from the moment that a connection falls silent until the peer answers on any. */
  #isSilent = false;
  #isClosed = false;

  /** @param redialMs - How long an attempt may wait for its TCP connection while the lane is silent. */
  constructor(context: TcpContext, request: OutboundRequest, redialMs: number, owner: UrgentLaneOwner) {
    this.#context = context;
    this.#request = request;
    this.#redialMs = redialMs;
    this.#owner = owner;
    this.#timer = ioTimer(context.settings.clock);
    this.#dial();
  }

  /**
   * The connection to send on, which is ready. It is null during a replacement, because the peer is about to
   * close the previous connection, and a whole round trip of heartbeats would be lost on it.
   */
  get connection(): TcpOutbound | null {
    return this.#attempt?.hasSentHello ? null : this.#connection;
  }

  /** Asks the peer for an answer. */
  check(): void {
    if (this.#connection !== null) {
      // A receipt in transit looks like a reply (keep-alive.ts), so it takes two pings to be sure of one answer.
      this.#connection.check();
      this.#connection.check();
    } else if (this.#attempt === null) this.#dial();
  }

  close(reason: string): void {
    this.#isClosed = true;
    this.#timer.stop();
    this.#attempt?.close(reason);
    this.#connection?.close(reason);
  }

  #dial(): void {
    this.#attempt?.close('a new attempt follows');
    const attempt: TcpOutbound = new TcpOutbound(this.#context, this.#request, {
      onReady: () => this.#onReady(attempt),
      onSilent: () => this.#onSilent(),
      onAnswer: () => this.#onAnswer(),
      onEnded: () => this.#onEnded(attempt),
    });
    this.#attempt = attempt;
    // The kernel doubles its pause between two attempts to connect, and would find the end of a partition
    // late.
    this.#timer.start(this.#redialMs, () => {
      if (this.#isSilent && attempt.isConnecting) this.#dial();
    });
  }

  #onReady(attempt: TcpOutbound): void {
    const [previous, wasSilent] = [this.#connection, this.#isSilent];
    this.#connection = attempt;
    this.#attempt = null;
    this.#isSilent = false;
    this.#timer.stop();
    previous?.close('replaced by a newer connection');
    this.#owner.onAnswer(wasSilent);
  }

  #onSilent(): void {
    this.#isSilent = true;
    if (this.#attempt === null) this.#dial();
    this.#owner.onSilent();
  }

  #onAnswer(): void {
    this.#isSilent = false;
    // An attempt that has reached the peer must go on (see `isConnecting` and `hasSentHello`).
    if (this.#attempt?.isConnecting) this.#attempt.close('the previous connection has answered');
    // On a slow link, the reply to an earlier ping arrives before the data connection can have answered. Only
    // the reply to a later ping shows that the data connection was overtaken.
    if (!this.#connection?.isBeingChecked) this.#owner.onAnswer(false);
  }

  #onEnded(ended: TcpOutbound): void {
    if (ended === this.#connection) this.#connection = null;
    if (ended === this.#attempt) this.#attempt = null;
    if (this.#isClosed || this.#attempt !== null) return;
    if (this.#isSilent) this.#timer.start(this.#redialMs, () => this.#dial());
    else if (this.#connection === null)
      this.#timer.start(this.#context.settings.reconnectToMs, () => this.#dial());
  }
}
