import type { Clock } from '../../../platform/clock.ts';
import type { Timer } from '../../../platform/timer.ts';
import { ioTimer } from './io-timer.ts';

export interface SilenceActions {
  ping(): void;
  onChange(isSilent: boolean): void;
}

export interface SilenceOptions {
  /** How long a connection without a backlog may stay silent. Default: 1,500. */
  readonly patienceMs?: number;
  /**
   * Whether that also holds for a backlog after an idle time, whose first bytes get a receipt at once
   * (keep-alive.ts).
   */
  readonly expectsReceipt?: boolean;
  /**
   * Returns the longest round trip that the connection's users tolerate. A ping gets at least this long for its
   * answer, unless the connection was idle.
   */
  readonly roundTripMsMax?: () => number;
}

/** How long a silent connection may still answer after another connection to the same process has. */
export const GRACE_MS = 250;
/** The time between the attempts to get past a silent connection, in addition to that of its handshake. */
export const REDIAL_MS = 400;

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
 * A connection on which nothing has arrived for this long is idle. It is the longest interval of receipts.
 */
const IDLE_MS = 3000;

/**
 * Reports that a replica has stopped answering, long before `KeepAlive` closes the connection. A client can
 * then renew its leases through another replica in time, and a dead connection can be replaced. A replica
 * that is only working on a slow request answers a ping, and so is not silent. The connection stays open, so
 * a wrong report costs only a retry.
 */
export class SilenceWatch {
  /** Whether the connection was idle when the data that has had no answer was sent. */
  wasIdle = false;
  /** Whether a slow link could explain the silence that was last reported. */
  mayBeSlow = false;
  readonly #clock: Clock;
  readonly #options: SilenceOptions;
  readonly #actions: SilenceActions;
  readonly #timer: Timer;
  /**
   * How long nothing has arrived since data was sent, or null if nothing was sent since the last arrival. It
   * is counted in ticks, so that a pause of this process is not taken for silence.
   */
  #waitedMs: number | null = null;
  #sentBytes = 0;
  /** The time until which the connection may be slow rather than broken. */
  #slowUntil = Number.NEGATIVE_INFINITY;
  #idleSince: number;
  #isSilent = false;
  #isStopped = false;

  constructor(clock: Clock, actions: SilenceActions, options: SilenceOptions = {}) {
    this.#options = options;
    this.#idleSince = clock.now();
    this.#clock = clock;
    this.#actions = actions;
    this.#timer = ioTimer(clock);
  }

  get isSilent(): boolean {
    return this.#isSilent;
  }

  noteSent(bytes: number): void {
    if (this.#isSilent || this.#isStopped) return;
    this.#sentBytes += bytes;
    this.#waitedMs ??= 0;
    if (this.#timer.isRunning) return;
    this.wasIdle = this.#clock.now() - this.#idleSince >= IDLE_MS;
    this.#timer.start(TICK_MS, this.#tick);
  }

  noteReceived(): void {
    this.#waitedMs = null;
    this.wasIdle = false;
    if (!this.#timer.isRunning) this.#idleSince = this.#clock.now();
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
    if (this.#waitedMs === null) {
      this.#idleSince = now;
      return;
    }
    const { patienceMs = PATIENCE_MS, expectsReceipt = false, roundTripMsMax } = this.#options;
    this.mayBeSlow = backlogMs > TICK_MS && !(expectsReceipt && this.wasIdle);
    this.#waitedMs += TICK_MS;
    const isOverdue = this.#waitedMs >= Math.max(patienceMs, this.mayBeSlow ? PATIENCE_MS_MAX : 0);
    // An idle connection gets no extra time, because a firewall may have forgotten it. The connections between
    // followers are idle until an election, which would time out before they were replaced.
    const roundTripMs = this.wasIdle ? 0 : (roundTripMsMax?.() ?? 0);
    if (isOverdue && this.#waitedMs - PING_AFTER_MS >= roundTripMs) {
      this.#isSilent = true;
      this.#actions.onChange(true);
      return;
    }
    this.#timer.start(TICK_MS, this.#tick);
    if (this.#waitedMs === PING_AFTER_MS) this.#actions.ping();
  };
}
