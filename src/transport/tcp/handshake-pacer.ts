import type { Clock } from '../../platform/clock.ts';

/** The number of TLS handshakes that start in one event-loop turn. Each takes a few milliseconds of CPU. */
export const STARTS_PER_TURN_MAX = 8;

/**
 * Starts TLS handshakes a few at a time, on the side that accepts them and in a process of many clients. If all
 * connections of a reconnect storm started at once, they would block the event loop for seconds, and advance in
 * step until all of them time out. With pacing, heartbeats and the handshakes that have started run between the
 * new ones.
 *
 * Hosts take turns, so that a flood from one cannot delay the others. Within a host the newest connection goes
 * first, because under overload the oldest would time out before its handshake finishes.
 */
export class HandshakePacer {
  readonly #clock: Clock;
  /** The waiting handshakes by host, oldest first. No list is empty, and the first host is served next. */
  readonly #waiting = new Map<string, (() => void)[]>();
  #startsThisTurn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `start` now or in a later turn. Returns a function that cancels the call, and returns whether it was
   * still waiting.
   */
  schedule(host: string, start: () => void): () => boolean {
    const ofHost = this.#waiting.get(host) ?? [];
    ofHost.push(start);
    this.#waiting.set(host, ofHost);
    this.#startSome();
    return () => {
      const at = ofHost.indexOf(start);
      if (at === -1) return false;
      ofHost.splice(at, 1);
      if (ofHost.length === 0) this.#waiting.delete(host);
      return true;
    };
  }

  #startSome(): void {
    for (const [host, ofHost] of this.#waiting) {
      if (this.#startsThisTurn === STARTS_PER_TURN_MAX) return;
      if (this.#startsThisTurn === 0) this.#clock.endOfTurn(this.#onEndOfTurn);
      this.#startsThisTurn += 1;
      const start = ofHost.pop();
      // Move the host to the end of the map, where this loop reaches it again.
      this.#waiting.delete(host);
      if (ofHost.length > 0) this.#waiting.set(host, ofHost);
      start?.();
    }
  }

  readonly #onEndOfTurn = (): void => {
    this.#startsThisTurn = 0;
    this.#startSome();
  };
}
