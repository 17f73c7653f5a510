import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';

export interface SilenceActions {
  ping(): void;
  onChange(isSilent: boolean): void;
}

const TICK_MS = 250;
const PING_AFTER_MS = 500;
const PATIENCE_MS = 1500;
/** A replica that is still receiving data sends a receipt every three seconds (keep-alive.ts). */
const PATIENCE_MS_MAX = 4000;
/** The slowest link that is allowed for. It gives the time that a ping may wait behind earlier data. */
const BYTES_PER_MS_MIN = 8;
/** The kernel's buffers hold about this much. */
const BACKLOG_MS_MAX = (4 * 1024 * 1024) / BYTES_PER_MS_MIN;
/** A connection that was wrongly called silent gets the full patience for this long. */
const SLOW_FOR_MS = 60_000;

/**
 * Reports that a replica has stopped answering a client, long before `KeepAlive` closes the connection. The client
 * can then renew its leases through another replica in time. A replica that is only working on a slow request
 * answers a ping, and so is not silent. The connection stays open, so a wrong report costs only a retry.
 */
export class SilenceWatch {
  readonly #clock: Clock;
  readonly #actions: SilenceActions;
  readonly #timer: Timer;
  /**
   * How long nothing has arrived since data was sent, or null if nothing was sent since the last arrival. It is
   * counted in ticks, so that a pause of this process is not taken for silence.
   */
  #waitedMs: number | null = null;
  #sentBytes = 0;
  /** The time until which the connection may be slow rather than broken. */
  #slowUntil = Number.NEGATIVE_INFINITY;
  #isSilent = false;
  #isStopped = false;

  constructor(clock: Clock, actions: SilenceActions) {
    this.#clock = clock;
    this.#actions = actions;
    this.#timer = new Timer(clock);
  }

  noteSent(bytes: number): void {
    if (this.#isSilent || this.#isStopped) return;
    this.#sentBytes += bytes;
    this.#waitedMs ??= 0;
    this.#timer.startIfIdle(TICK_MS, this.#tick);
  }

  noteReceived(): void {
    this.#waitedMs = null;
    if (!this.#isSilent || this.#isStopped) return;
    this.#isSilent = false;
    // Otherwise a client on a slow link could abandon every request just before its answer.
    this.#slowUntil = Math.max(this.#slowUntil, this.#clock.now() + SLOW_FOR_MS);
    this.#actions.onChange(false);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  readonly #tick = (): void => {
    const now = this.#clock.now();
    const backlogMs = Math.max(0, this.#slowUntil - now) + this.#sentBytes / BYTES_PER_MS_MIN;
    this.#slowUntil = now + Math.min(backlogMs, BACKLOG_MS_MAX);
    this.#sentBytes = 0;
    if (this.#waitedMs === null) return;
    this.#waitedMs += TICK_MS;
    if (this.#waitedMs >= (backlogMs > TICK_MS ? PATIENCE_MS_MAX : PATIENCE_MS)) {
      this.#isSilent = true;
      this.#actions.onChange(true);
      return;
    }
    this.#timer.start(TICK_MS, this.#tick);
    if (this.#waitedMs === PING_AFTER_MS) this.#actions.ping();
  };
}
