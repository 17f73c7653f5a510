import type { Clock } from '../../../platform/clock.ts';
import type { Timer } from '../../../platform/timer.ts';
import { keepAliveFrame } from '../context.ts';
import type { FramedSocket } from '../framed-socket.ts';
import { ioTimer } from './io-timer.ts';

/** The part of a `FramedSocket` that the keep-alive check uses. */
export type WatchedSocket = Pick<FramedSocket, 'queuedBytes' | 'flushedBytes' | 'write' | 'destroy'>;

/**
 * A count of the messages sent over a set of connections. As long as the count keeps growing, every
 * connection in the set is treated as in use and gets keep-alive pings.
 */
export interface Activity {
  sends: number;
}

/**
 * Pings the other side of a connection while the connection is in use, and closes it if no reply arrives. A
 * machine that disappears does not close its sockets, and the local kernel would keep accepting data for it
 * for minutes.
 */
export class KeepAlive {
  onPing = (): void => {};
  readonly #socket: WatchedSocket;
  readonly #settings: { readonly clock: Clock; readonly keepAliveMs: number };
  readonly #activity: Activity;
  /**
   * The count of sent messages at the previous keep-alive check. While it is unchanged and no ping is
   * unanswered, no ping is sent, so an idle connection causes no traffic.
   */
  #sends: number;
  readonly #timer: Timer;
  #pings = 0;
  #pongs = 0;
  /** The number of pings sent since the last reply. */
  #unanswered = 0;
  /**
   * The socket's `flushedBytes` at the previous keep-alive check, used to tell whether queued data is still
   * being sent.
   */
  #flushedBytes = 0;

  /**
   * @param activity - The count of sent messages that decides whether the connection is in use. Connections
   *   that serve as fallbacks for each other share one count, so that all of them are pinged while any of
   *   them is in use.
   */
  constructor(
    socket: WatchedSocket,
    settings: { readonly clock: Clock; readonly keepAliveMs: number },
    activity: Activity = { sends: 0 },
  ) {
    this.#socket = socket;
    this.#settings = settings;
    this.#timer = ioTimer(settings.clock);
    this.#activity = activity;
    this.#sends = activity.sends;
  }

  /**
   * A lower bound on the number of keep-alive frames that the peer sent without being pinged, such as receipts (see
   * `Receipts`). It is only a lower bound because the reply to a ping may still be in flight.
   */
  get unsolicited(): number {
    return this.#pongs - this.#pings;
  }

  start(): void {
    this.#timer.start(this.#settings.keepAliveMs, () => this.#tick());
  }

  noteSent(): void {
    this.#activity.sends += 1;
  }

  noteReceived(): void {
    this.#unanswered = 0;
    this.#pongs += 1;
  }

  /** Sends a ping that does not count toward the timeout. */
  ping(): void {
    this.#pings += 1;
    this.#socket.write(keepAliveFrame);
  }

  stop(): void {
    this.#timer.stop();
  }

  #tick(): void {
    const socket = this.#socket;
    // The timeout counts unanswered pings and not elapsed time, so that after a pause of this process the
    // replies that arrived meanwhile are read before the connection times out. Progress in sending queued
    // data also shows that the peer is alive, even if the ping is still waiting behind that data.
    const moved = socket.queuedBytes > 0 && socket.flushedBytes > this.#flushedBytes;
    if (moved) this.#unanswered = 0;
    if (this.#unanswered >= SILENT_TICKS_MAX) {
      socket.destroy(`no keep-alive reply for ${SILENT_TICKS_MAX * this.#settings.keepAliveMs} ms`);
      return;
    }
    if (this.#activity.sends !== this.#sends || this.#unanswered > 0) {
      this.#unanswered += 1;
      this.ping();
      this.onPing();
    }
    this.#sends = this.#activity.sends;
    this.#flushedBytes = socket.flushedBytes;
    this.start();
  }
}

const SILENT_TICKS_MAX = 3;

/**
 * Tells the other side of a connection that its data keeps arriving. On a slow link, the sender cannot see
 * that by itself: its ping waits behind megabytes in the kernel's buffers.
 */
export class Receipts {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #send: () => void;
  #sentAt: number;

  constructor(
    { clock, keepAliveMs }: { readonly clock: Clock; readonly keepAliveMs: number },
    send: () => void,
  ) {
    this.#clock = clock;
    // The interval is longer than that of pings, so a connection whose pings arrive on time needs no receipts.
    this.#intervalMs = Math.min(1.5 * keepAliveMs, RECEIPT_INTERVAL_MS_MAX);
    this.#send = send;
    this.#sentAt = clock.now();
  }

  /** Sends a receipt, unless one was sent recently. */
  onBytes(): void {
    if (this.#clock.now() - this.#sentAt >= this.#intervalMs) this.send();
  }

  send(): void {
    this.#sentAt = this.#clock.now();
    this.#send();
  }
}

/** Clients ping every two seconds, whatever the replica's `keepAliveMs` is. */
const RECEIPT_INTERVAL_MS_MAX = 3000;
