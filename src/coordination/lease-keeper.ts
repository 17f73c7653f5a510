import { Closed, NotLeader, OutcomeUnknown, ProposalDropped, type RequestOptions } from '../index.ts';
import type { TimerHandle } from '../platform/clock.ts';
import { type Connection, RETRY_MS } from './connection.ts';
import { LeaseLost } from './errors.ts';
import { LIMITS } from './protocol.ts';

/** A lease that this process was granted. Disposing of it revokes it. */
export interface Lease extends AsyncDisposable {
  readonly id: number;
  readonly ttlMs: number;
  /** Aborts with `LeaseLost` when the lease ends. If the process is running, that is before the cluster expires it. */
  readonly signal: AbortSignal;
  /** The time until `signal` aborts, unless a renewal succeeds first. It is 0 at once after a long pause. */
  readonly remainingMs: number;
  /**
   * Renews the lease now. Only needed with `keepAlive: false`.
   *
   * @throws LeaseLost if the lease has ended.
   */
  renew(options?: RequestOptions): Promise<void>;
  /** Aborts `signal`, and then deletes the lease with its keys, locks and lock requests. */
  revoke(options?: RequestOptions): Promise<void>;
}

/** The leases with one time to live, which are renewed together. */
interface RenewalGroup {
  readonly leases: Set<HeldLease>;
  timer: TimerHandle;
}

/** How long `close` waits for the cluster to confirm a revocation. Without one, the lease expires by itself. */
const REVOKE_WITHIN_MS = 1000;

/** Grants and renews the leases of one `Coordinator`. */
export class LeaseKeeper {
  readonly connection: Connection;
  /**
   * The share of a lease's time to live for which the holder trusts it. If every clock is within r of the true rate,
   * the cluster waits at least ttl / (1 + r) of true time, and the holder at most its own delay / (1 - r).
   */
  readonly trustedShare: number;
  readonly #held = new Map<number, HeldLease>();
  readonly #groups = new Map<number, RenewalGroup>();

  constructor(connection: Connection, clockDriftMaxRatio: number) {
    this.connection = connection;
    this.trustedShare = (1 - clockDriftMaxRatio) / (1 + clockDriftMaxRatio);
  }

  async grant(ttlMs: number, keepAlive: boolean, options: RequestOptions): Promise<HeldLease> {
    const { connection } = this;
    for (let attempt = 1; ; attempt += 1) {
      connection.refuseWhenClosed();
      try {
        let sentAt = connection.clock.now();
        const id = await connection.propose(['grant', ttlMs], options);
        // A grant that waited for an election has used up much of the time that the holder may trust it for.
        if (connection.clock.now() - sentAt > ttlMs / 3) {
          const renewedAt = connection.clock.now();
          if ((await connection.propose(['renew', [id]], options)).length === 0) sentAt = renewedAt;
          else if (attempt < GRANT_ATTEMPTS) continue;
        }
        if (!connection.isClosed) return this.#hold(new HeldLease(this, id, ttlMs, sentAt), keepAlive);
        await this.revokeQuietly([id]);
      } catch (error) {
        // Repeating a grant is harmless: a duplicate lease is empty, and expires.
        if (attempt >= GRANT_ATTEMPTS || !isLeaderChange(error)) throw error;
        await connection.pause(options.signal);
      }
    }
  }

  /** Resolves with the store's revision, and the number of leases that existed. */
  revoke(id: number, options?: RequestOptions): Promise<readonly [revision: number, revoked: number]> {
    this.#held.get(id)?.end('revoked');
    return this.connection.propose(['revoke', [id]], options);
  }

  async revokeQuietly(ids: readonly number[]): Promise<void> {
    const options = { timeoutMs: REVOKE_WITHIN_MS };
    await Promise.allSettled(
      batchesOf(ids).map((batch) => this.connection.propose(['revoke', batch], options)),
    );
  }

  async renew(leases: readonly HeldLease[], options: RequestOptions): Promise<void> {
    // The cluster counts from when it applies the renewal, which is later, so the holder gives up first.
    const sentAt = this.connection.clock.now();
    try {
      const missing = new Set(await this.connection.propose(['renew', leases.map(({ id }) => id)], options));
      for (const lease of leases) {
        if (missing.has(lease.id)) lease.end('not-found');
        else lease.onRenewed(sentAt);
      }
    } catch (error) {
      for (const lease of leases) {
        lease.renewalError = error;
        if (error instanceof Closed) lease.end('closed');
      }
      throw error;
    }
  }

  onEnded(lease: HeldLease): void {
    this.#held.delete(lease.id);
    const group = this.#groups.get(lease.ttlMs);
    if (!group?.leases.delete(lease) || group.leases.size > 0) return;
    this.connection.clock.clearTimer(group.timer);
    this.#groups.delete(lease.ttlMs);
  }

  /** Ends every lease here, and revokes those that were kept alive once their lock callbacks have returned. */
  async close(): Promise<void> {
    const keptAlive = [...this.#groups.values()].flatMap(({ leases }) => [...leases]);
    const held = [...this.#held.values()];
    for (const lease of held) lease.end('closed');
    await Promise.all(held.map((lease) => lease.whenUnused()));
    await this.revokeQuietly(keptAlive.map(({ id }) => id));
  }

  #hold(lease: HeldLease, keepAlive: boolean): HeldLease {
    const { id, ttlMs } = lease;
    this.#held.set(id, lease);
    if (!keepAlive) return lease;
    const group = this.#groups.get(ttlMs) ?? { leases: new Set(), timer: this.#renewAfter(ttlMs / 3, ttlMs) };
    this.#groups.set(ttlMs, group);
    group.leases.add(lease);
    return lease;
  }

  /** A round of renewals does not wait for the previous one, which may be stuck on a replica that was cut off. */
  #renewAfter(delayMs: number, ttlMs: number): TimerHandle {
    const { clock } = this.connection;
    return clock.setTimer(delayMs, () => {
      const group = this.#groups.get(ttlMs) as RenewalGroup;
      const next = this.#renewAfter(ttlMs / 3, ttlMs);
      group.timer = next;
      const retrySoon = (): void => {
        if (this.#groups.get(ttlMs)?.timer !== next) return;
        clock.clearTimer(next);
        group.timer = this.#renewAfter(RETRY_MS, ttlMs);
      };
      for (const batch of batchesOf([...group.leases]))
        this.renew(batch, { timeoutMs: ttlMs }).catch(retrySoon);
    });
  }
}

/** The holder's view of a lease. It ends on the holder's own clock, without any message from the cluster. */
export class HeldLease implements Lease {
  readonly id: number;
  readonly ttlMs: number;
  renewalError: unknown;
  readonly #keeper: LeaseKeeper;
  readonly #ended = new AbortController();
  #deadline = Number.NEGATIVE_INFINITY;
  #timer: TimerHandle;
  /** The number of lock callbacks that are running under this lease. */
  #users = 0;
  #onUnused: (() => void) | null = null;

  constructor(keeper: LeaseKeeper, id: number, ttlMs: number, sentAt: number) {
    this.#keeper = keeper;
    this.id = id;
    this.ttlMs = ttlMs;
    this.onRenewed(sentAt);
    this.#timer = this.#watchDeadline();
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get remainingMs(): number {
    return this.signal.aborted ? 0 : this.#untilDeadline;
  }

  async renew(options: RequestOptions = {}): Promise<void> {
    this.signal.throwIfAborted();
    await this.#keeper.renew([this], options);
    this.throwIfLost();
  }

  async revoke(options?: RequestOptions): Promise<void> {
    await this.#keeper.revoke(this.id, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.end('revoked');
    await this.#keeper.revokeQuietly([this.id]);
  }

  isKeptBy(keeper: LeaseKeeper): boolean {
    return keeper === this.#keeper;
  }

  /** Reads the clock, because after a pause other callbacks can run before the overdue timer. */
  throwIfLost(): void {
    if (this.#untilDeadline === 0) this.end('not-renewed');
    this.signal.throwIfAborted();
  }

  onRenewed(sentAt: number): void {
    this.#deadline = Math.max(this.#deadline, sentAt + this.ttlMs * this.#keeper.trustedShare);
    this.renewalError = undefined;
  }

  end(reason: LeaseLost['reason']): void {
    if (this.signal.aborted) return;
    this.#keeper.connection.clock.clearTimer(this.#timer);
    this.#keeper.onEnded(this);
    this.#ended.abort(new LeaseLost(this.id, reason, this.renewalError));
  }

  countUser(change: 1 | -1): void {
    this.#users += change;
    if (this.#users === 0) this.#onUnused?.();
  }

  /** Resolves once no lock callback is running under this lease, or at its deadline. */
  whenUnused(): Promise<void> | undefined {
    if (this.#users === 0) return undefined;
    const { clock } = this.#keeper.connection;
    return new Promise((resolve) => {
      const timer = clock.setTimer(this.#untilDeadline, resolve);
      this.#onUnused = () => {
        clock.clearTimer(timer);
        resolve();
      };
    });
  }

  get #untilDeadline(): number {
    return Math.max(0, this.#deadline - this.#keeper.connection.clock.now());
  }

  #watchDeadline(): TimerHandle {
    const deadline = this.#deadline;
    return this.#keeper.connection.clock.setTimer(this.#untilDeadline, () => {
      if (this.#deadline === deadline) this.end('not-renewed');
      else this.#timer = this.#watchDeadline();
    });
  }
}

const GRANT_ATTEMPTS = 5;

function isLeaderChange(error: unknown): boolean {
  if (error instanceof OutcomeUnknown)
    return error.reason === 'leader-lost' || error.reason === 'result-unavailable';
  return error instanceof NotLeader || (error instanceof ProposalDropped && error.reason === 'overwritten');
}

function batchesOf<Item>(items: readonly Item[]): Item[][] {
  const size = LIMITS.leasesPerCommand;
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}
