import { Closed } from '../common/errors.ts';
import type { HeldLease } from '../common/leases/held-lease.ts';
import { type Connection, cursorOf, isTransient } from './connection.ts';
import { CoordinationRefused } from './errors.ts';
import { successor } from './key-order.ts';
import { type Grant, LOCK_STREAM, type LockEvent, leaseTopic, type Stored } from './protocol.ts';

export interface LockRequest {
  readonly name: string;
  readonly isShared: boolean;
  readonly ifAvailable: boolean;
  readonly value: Stored | null;
  /** Called once the request is in the log, or an attempt to put it there has failed. */
  readonly onAttempted?: () => void;
}

/** One request's progress. */
export interface Ticket {
  /** Resolves with the token, or with null if the lock is not available. Rejects only if the request is refused. */
  readonly granted: Promise<number | null>;
  /** Withdraws the request or releases the lock. Resolves once that is applied or the lease has ended. */
  release(): Promise<void>;
}

/**
 * The lock requests of one lease. Commands are repeated until they succeed or the lease ends, and the request's id
 * makes that idempotent.
 *
 * An `acquire` whose outcome is unknown could reach the log after its `release`, and would then hold the lock for as
 * long as the lease lives. So the session starts a new epoch after each such attempt. A `release` carries the current
 * epoch, and from then on the state machine ignores every `acquire` of an earlier one.
 */
export class LockSession {
  readonly lease: HeldLease;
  readonly #connection: Connection;
  readonly #waiters = new Map<number, (token: number) => void>();
  #lastId = 0;
  #epoch = 0;
  #followsGrants = false;

  constructor(connection: Connection, lease: HeldLease) {
    this.#connection = connection;
    this.lease = lease;
  }

  request(request: LockRequest): Ticket {
    const id = ++this.#lastId;
    let isAnswered = false;
    let mayExist = true;
    const granted = new Promise<number | null>((resolve, reject) => {
      // The grant's event can overtake the answer to `acquire`.
      this.#waiters.set(id, resolve);
      const epoch = this.#epoch;
      const onAnswer = (answer: number | 'waiting' | 'unavailable' | null): void => {
        request.onAttempted?.();
        isAnswered = answer !== null;
        if (answer === 'waiting') this.#followGrants();
        else if (answer === 'unavailable') {
          mayExist = epoch !== this.#epoch;
          resolve(null);
        } else if (answer !== null) resolve(answer);
      };
      this.#acquire(id, request).then(onAnswer, reject);
    });
    const release = async (): Promise<void> => {
      this.#waiters.delete(id);
      if (!isAnswered) this.#epoch += 1;
      if (mayExist) await this.#release(id);
    };
    return { granted, release };
  }

  /** Resolves with null if the request was withdrawn, or the lease ended, before there was an answer. */
  async #acquire(id: number, request: LockRequest): Promise<number | 'waiting' | 'unavailable' | null> {
    const { name, isShared, ifAvailable, value } = request;
    const { lease } = this;
    const { version, owner, clock } = this.#connection;
    const checking = version.refresh(lease.clusterId);
    if (checking !== null) await checking;
    while (this.#waiters.has(id) && !lease.signal.aborted) {
      try {
        const fields = [lease.id, this.#epoch, id, name, isShared, ifAvailable, value] as const;
        const answer = await (version.isUpgraded(lease.clusterId)
          ? this.#connection.propose(['request', owner, Math.round(clock.wall()), ...fields], {}, lease.pin)
          : this.#connection.propose(['acquire', ...fields], {}, lease.pin));
        if (answer !== 'stale-epoch') return answer;
      } catch (error) {
        request.onAttempted?.();
        this.#epoch += 1;
        if (error instanceof CoordinationRefused && error.reason === 'lease-not-found')
          lease.end('not-found');
        else if (!(await this.#mayRetry(error))) throw error;
      }
    }
    return null;
  }

  /** Tries once even if the lease has ended here, because the next waiter then need not wait for its expiry. */
  async #release(id: number): Promise<void> {
    for (;;) {
      try {
        await this.#connection.propose(['release', this.lease.id, this.#epoch, id], {}, this.lease.pin);
        return;
      } catch (error) {
        if (await this.#mayRetry(error)) continue;
        // The lock cannot be released, so it must not stay held through renewals.
        this.lease.end('not-renewed');
        return;
      }
    }
  }

  /** Delivers the lease's grants from its first wait until it ends. One subscription serves all its requests. */
  async #followGrants(): Promise<void> {
    if (this.#followsGrants) return;
    this.#followsGrants = true;
    const { id, signal, pin } = this.lease;
    const keys = { from: leaseTopic(id), to: successor(leaseTopic(id)) };
    while (!signal.aborted) {
      try {
        const current = await this.#connection.read(
          ['grants', id],
          { signal, consistency: 'linearizable' },
          pin,
        );
        if (current === null) return this.lease.end('not-found');
        const [sequence, grants] = current;
        this.#deliver(grants);
        const after = cursorOf(pin, sequence);
        const events = this.#connection.cluster.subscribe<LockEvent>(LOCK_STREAM, { after, keys, signal });
        for await (const { event } of events) this.#deliver(event[0]);
      } catch (error) {
        // After any failure, even `Compacted` or `ForeignCursor`, the next read shows what has happened.
        if (error instanceof Closed) this.lease.end('closed');
      }
      await this.#connection.pause(signal);
    }
  }

  #deliver(grants: readonly Grant[]): void {
    for (const [lease, id, token] of grants)
      if (lease === this.lease.id) this.#connection.pacer.run(() => this.#waiters.get(id)?.(token));
  }

  async #mayRetry(error: unknown): Promise<boolean> {
    if (error instanceof Closed) this.lease.end('closed');
    if (!isTransient(error) || this.lease.signal.aborted) return false;
    await this.#connection.pause(this.lease.signal);
    return !this.lease.signal.aborted;
  }
}
