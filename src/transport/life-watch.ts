import type { Clock, TimerHandle } from '../doors/clock.ts';
import type { FramedSocket } from './framed-socket.ts';
import { lifeFrame } from './tcp-context.ts';

/** The part of a `FramedSocket` that the keep-alive check uses. */
export type WatchedSocket = Pick<FramedSocket, 'queuedBytes' | 'takenBytes' | 'write' | 'destroy'>;

/** A count of sends, shared by connections that one owner uses together. */
export interface Use {
  sends: number;
}

/**
 * Pings the other side of a connection while the connection is in use, and closes it if no reply arrives. A
 * machine that disappears does not close its sockets, and the local kernel would keep accepting data for it
 * for minutes.
 */
export class LifeWatch {
  readonly #socket: WatchedSocket;
  readonly #settings: { readonly clock: Clock; readonly keepAliveMs: number };
  readonly #use: Use;
  /**
   * The value of `sends` at the last tick. No ping is sent while it is unchanged, so an idle connection
   * causes no traffic.
   */
  #sends: number;
  #timer: TimerHandle | null = null;
  #asked = 0;
  #heard = 0;
  /** The number of pings sent since the last reply. */
  #unanswered = 0;
  /** The socket's `flushedBytes` at the last tick. */
  #takenBytes = 0;

  /**
   * @param activity - Shared by connections that can replace each other, so that all of them are pinged while
   *   any of them is in use.
   */
  constructor(
    socket: WatchedSocket,
    settings: { readonly clock: Clock; readonly keepAliveMs: number },
    use: Use = { sends: 0 },
  ) {
    this.#socket = socket;
    this.#settings = settings;
    this.#use = use;
    this.#sends = use.sends;
  }

  get everAsked(): boolean {
    return this.#asked > 0;
  }

  /**
   * A lower bound on the number of keep-alive frames that the peer sent without being pinged. Each ping gets
   * one reply, which may still be in flight.
   */
  get unasked(): number {
    return this.#heard - this.#asked;
  }

  begin(): void {
    const { clock, keepAliveMs } = this.#settings;
    this.#timer = clock.setTimer(keepAliveMs, () => this.#ask());
  }

  noteSent(): void {
    this.#use.sends += 1;
  }

  noteHeard(): void {
    this.#unanswered = 0;
    this.#heard += 1;
  }

  end(): void {
    if (this.#timer !== null) this.#settings.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #ask(): void {
    const socket = this.#socket;
    // Count ticks and not elapsed time, so that after a pause of this process the waiting replies are read
    // before the connection times out. A send queue that is draining also shows that the peer is alive, even
    // if the ping is still far back in it.
    const moved = socket.queuedBytes > 0 && socket.takenBytes > this.#takenBytes;
    if (moved) this.#unanswered = 0;
    if (this.#unanswered >= SILENT_TICKS_MAX) {
      socket.destroy(`no keep-alive reply for ${SILENT_TICKS_MAX * this.#settings.keepAliveMs} ms`);
      return;
    }
    if (this.#use.sends !== this.#sends || this.#unanswered > 0) {
      this.#asked += 1;
      this.#unanswered += 1;
      socket.write(lifeFrame);
    }
    this.#sends = this.#use.sends;
    this.#takenBytes = socket.takenBytes;
    this.begin();
  }
}

const SILENT_TICKS_MAX = 3;
