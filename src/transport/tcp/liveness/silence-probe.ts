import type { Socket } from 'node:net';
import type { Clock } from '../../../platform/clock.ts';
import type { Timer } from '../../../platform/timer.ts';
import { ioTimer } from './io-timer.ts';
import { GRACE_MS } from './silence-watch.ts';

export interface SilenceProbeOptions {
  /** Whether the connection was idle before it fell silent, so that a firewall may have forgotten it. */
  readonly wasIdle: boolean;
  /** How long an attempt may wait for its TCP connection. */
  readonly redialMs: number;
  /** How long a handshake may go on after the probe was dismissed. */
  readonly handshakeTimeoutMs: number;
  /**
   * Opens a connection to the replica. With `greets`, it sends a client's handshake, and otherwise nothing.
   */
  open(greets: boolean): Socket;
  /** Called if a new connection would work. */
  onDead(): void;
}

/**
 * Finds out whether a client's silent connection is dead, or whether its replica is only paused. A paused
 * replica keeps its connections, which may carry long queries and admin calls. There are two proofs:
 *
 * - The replica answers a handshake. A paused replica would have to answer those of all its clients when it
 *   resumes, so this is tried only for a connection that was idle.
 * - The replica's machine was unreachable, and is reachable again. TCP would then still wait to retransmit,
 *   for about as long as the partition has lasted. The kernel of a paused replica accepts the first attempt,
 *   which ends the probe.
 */
export class SilenceProbe {
  readonly #options: SilenceProbeOptions;
  readonly #timer: Timer;
  #socket: Socket | null = null;
  #attempts = 0;
  /** Whether `#socket` has reached the replica, and awaits the answer to its handshake. */
  #isGreeting = false;
  #isDismissed = false;

  constructor(clock: Clock, options: SilenceProbeOptions) {
    this.#options = options;
    this.#timer = ioTimer(clock);
    this.#dial();
  }

  /**
   * Called when the connection has answered. A handshake that has begun is completed, because to the replica
   * a TLS handshake that is broken off looks like a rejection of its certificate.
   */
  dismiss(): void {
    this.#isDismissed = true;
    if (this.#isGreeting) this.#timer.start(this.#options.handshakeTimeoutMs, () => this.stop());
    else this.stop();
  }

  /** Called when the connection has ended. */
  stop(): void {
    this.#timer.stop();
    this.#socket?.destroy();
    this.#socket = null;
    this.#isGreeting = false;
  }

  #dial(): void {
    const { wasIdle, redialMs, open, onDead } = this.#options;
    this.stop();
    this.#attempts += 1;
    const socket = open(wasIdle).on('error', () => {});
    this.#socket = socket;
    const conclude = (isDead: boolean): void => {
      if (socket !== this.#socket) return;
      this.stop();
      if (isDead && !this.#isDismissed) this.#timer.start(GRACE_MS, onDead);
    };
    socket.once('data', () => conclude(true));
    socket.once('connect', () => {
      if (socket !== this.#socket) return;
      this.#isGreeting = wasIdle;
      if (wasIdle) this.#timer.stop();
      else conclude(this.#attempts > LOST_ATTEMPTS_MAX);
    });
    // A handshake that is reset proves nothing, so it is repeated.
    socket.once('close', () => {
      if (socket !== this.#socket) return;
      this.#isGreeting = false;
      if (this.#isDismissed) this.stop();
      else this.#timer.startIfIdle(redialMs, () => this.#dial());
    });
    this.#timer.start(redialMs, () => this.#dial());
  }
}

/** A lossy link can lose this many attempts without having been down. */
const LOST_ATTEMPTS_MAX = 2;
