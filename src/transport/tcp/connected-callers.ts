import type { Clock } from '../../platform/clock.ts';
import type { NamedCaller } from '../../platform/grants.ts';
import { Timer } from '../../platform/timer.ts';
import type { CallerStatus } from '../contract.ts';
import type { Revocations } from '../revocations.ts';

interface Connection {
  close(reason: string): void;
}

/** A connection outlasts the expiry or the revocation of its credential by at most this time. */
const RECHECK_MS = 1000;

/** The connections of named callers to one endpoint. Ending one also ends the caller's watches and subscriptions. */
export class ConnectedCallers {
  readonly #revocations: Revocations;
  readonly #clock: Clock;
  readonly #onProblem: (message: string) => void;
  readonly #timer: Timer;
  readonly #connections = new Map<Connection, NamedCaller>();
  #reloadedAt = Number.NEGATIVE_INFINITY;

  constructor(revocations: Revocations, clock: Clock, onProblem: (message: string) => void) {
    this.#revocations = revocations;
    this.#clock = clock;
    this.#onProblem = onProblem;
    this.#timer = new Timer(clock);
  }

  /** Returns why a credential may no longer be used, or null. */
  whyEnded(caller: NamedCaller): string | null {
    this.#reloadIfDue();
    return this.#revocations.whyEnded(caller, this.#clock.wall());
  }

  add(connection: Connection, caller: NamedCaller): void {
    this.#connections.set(connection, caller);
    if (!this.#timer.isRunning) this.#recheckLater();
  }

  delete(connection: Connection): void {
    if (this.#connections.delete(connection) && this.#connections.size === 0) this.#timer.stop();
  }

  status(): CallerStatus {
    this.#reloadIfDue();
    const { entries, problem } = this.#revocations;
    const dates = new Map<string, number>();
    for (const { name, expiresAt } of this.#connections.values())
      dates.set(name, Math.min(dates.get(name) ?? Infinity, expiresAt ?? Infinity));
    const connected = [...dates.keys()].sort();
    const expiries = connected
      .map((name) => ({ name, expiresAt: dates.get(name) as number }))
      .filter(({ expiresAt }) => expiresAt !== Infinity);
    return { connected, expiries, revoked: entries, revokedProblem: problem };
  }

  #recheckLater(): void {
    this.#timer.start(RECHECK_MS, () => {
      for (const [connection, caller] of this.#connections) {
        const why = this.whyEnded(caller);
        if (why === null) continue;
        this.#connections.delete(connection);
        connection.close(why);
      }
      if (this.#connections.size > 0) this.#recheckLater();
    });
  }

  /** The list may come from a file, so a flood of connections must not read it for each. */
  #reloadIfDue(): void {
    const now = this.#clock.now();
    if (now - this.#reloadedAt < RECHECK_MS / 2) return;
    this.#reloadedAt = now;
    const earlier = this.#revocations.problem;
    this.#revocations.reload();
    const { problem } = this.#revocations;
    if (problem !== null && problem !== earlier)
      this.#onProblem(
        `keeping the previous list of revoked callers, and adding any valid entries of the new one: ${problem}`,
      );
  }
}
