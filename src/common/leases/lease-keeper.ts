import { ClockWatch, Stopwatch } from '../../platform/clock-watch.ts';
import { Timer } from '../../platform/timer.ts';
import { Closed, NotLeader, OutcomeUnknown, ProposalDropped } from '../errors.ts';
import { isClusterChange, type Pin, unpinned } from '../requests/pin.ts';
import type { RequestOptions } from '../requests/request.ts';
import { CHECK_INTERVAL_MS, HeldLease, type Keeper, type LeaseConnection } from './held-lease.ts';
import { LEASE_LIMITS, RETRY_MS } from './limits.ts';

/** The leases with one time to live, which are renewed together. */
interface RenewalGroup {
  readonly leases: Set<HeldLease>;
  /** The leases whose renewal has failed, and is about to be repeated. */
  readonly failed: Set<HeldLease>;
  readonly roundTimer: Timer;
  readonly retryTimer: Timer;
}

/** The renewals that are sent as one command at the end of this event-loop turn. */
interface RenewalBatch extends RequestOptions, Pin {
  readonly ids: number[];
  /** Resolves with the ids of the leases that no longer exist. */
  readonly missing: Promise<ReadonlySet<number>>;
}

/** How long `close` waits for the cluster to confirm a revocation. Without one, the lease expires by itself. */
const REVOKE_WITHIN_MS = 1000;
/** A check that is later than this shows a blocked event loop. */
const BLOCKED_MIN_MS = 250;

/** Grants and renews the leases of one holder. A subclass sends the commands of its state machine, which is that of coordination or of a definition. */
export abstract class LeaseKeeper<Connection extends LeaseConnection, Grant extends RequestOptions>
  implements Keeper
{
  readonly connection: Connection;
  abstract readonly holdings: string;
  /**
   * The share of a lease's time to live for which the holder trusts it. If every clock is within r of the true rate,
   * the cluster waits at least ttl / (1 + r) of true time, and the holder at most its own delay / (1 - r).
   */
  readonly trustedShare: number;
  /** The leases that have not ended belong to the current cluster, so their ids are unique. */
  protected readonly held = new Map<number, HeldLease>();
  readonly #groups = new Map<number, RenewalGroup>();
  #openBatch: RenewalBatch | null = null;
  readonly #clocks: ClockWatch;
  readonly #checkTimer: Timer;
  #checkDueAt = 0;

  constructor(connection: Connection, clockDriftMaxRatio: number) {
    this.connection = connection;
    this.trustedShare = (1 - clockDriftMaxRatio) / (1 + clockDriftMaxRatio);
    this.#checkTimer = new Timer(connection.clock);
    this.#clocks = new ClockWatch(connection.clock);
  }

  /** Resolves with the id of a new lease. */
  protected abstract proposeGrant(ttlMs: number, options: Grant, pin: Pin): Promise<number>;
  /** Resolves with the ids of the leases that no longer exist. */
  protected abstract proposeRenewal(
    ids: readonly number[],
    options: RequestOptions,
    pin: Pin,
  ): Promise<readonly number[]>;
  protected abstract proposeRevocation(
    ids: readonly number[],
    options: RequestOptions,
    pin: Pin,
  ): Promise<unknown>;
  /** Rejects if the cluster that has granted a lease has been replaced since. */
  protected async confirmGrant(_pin: Pin, _options: RequestOptions): Promise<void> {}
  /** Called when the holder gets a lease, and when it loses one. */
  protected onChanged(_lease: HeldLease): void {}

  /** Repeating a grant is harmless: a duplicate lease is empty, and expires. */
  protected mayRepeatGrant(error: unknown): boolean {
    return isLeaderChange(error) || (isClusterChange(error) && !error.outcomeKnown);
  }

  async grant(ttlMs: number, keepAlive: boolean, options: Grant): Promise<HeldLease> {
    const { connection } = this;
    for (let attempt = 1; ; attempt += 1) {
      connection.refuseWhenClosed();
      const pin = unpinned();
      try {
        let sent = new Stopwatch(connection.clock);
        const id = await this.proposeGrant(ttlMs, options, pin);
        // A grant that waited for an election has used up much of the time that the holder may trust it for.
        if (sent.elapsedMs > ttlMs / 3) {
          const renewed = new Stopwatch(connection.clock);
          if (!(await this.#sendRenewal([id], pin, options)).has(id)) sent = renewed;
          else if (attempt < GRANT_ATTEMPTS) continue;
        }
        await this.confirmGrant(pin, options);
        if (!connection.isClosed) return this.#hold(new HeldLease(this, id, pin, ttlMs, sent), keepAlive);
        await this.revokeQuietly([id], pin);
      } catch (error) {
        await this.#beforeNextGrant(error, attempt, options);
      }
    }
  }

  /** @throws the error of a grant that is not repeated. */
  #beforeNextGrant(error: unknown, attempt: number, { signal }: RequestOptions): Promise<void> {
    if (attempt >= GRANT_ATTEMPTS || !this.mayRepeatGrant(error)) throw error;
    return this.connection.pause(signal);
  }

  /** Ends the lease here before the cluster does. */
  async revokeHeld(lease: HeldLease, options: RequestOptions = {}): Promise<void> {
    lease.end('revoked');
    await this.proposeRevocation([lease.id], options, lease.pin);
  }

  async revokeQuietly(ids: readonly number[], pin: Pin): Promise<void> {
    const options = { timeoutMs: REVOKE_WITHIN_MS };
    await Promise.allSettled(batchesOf(ids).map((batch) => this.proposeRevocation(batch, options, pin)));
  }

  async renew(leases: readonly HeldLease[], options: RequestOptions): Promise<void> {
    // The cluster counts from when it applies the renewal, which is later, so the holder gives up first.
    const sent = new Stopwatch(this.connection.clock);
    const ids = leases.map(({ id }) => id);
    try {
      const missing = await this.#sendRenewal(ids, leases[0]?.pin ?? unpinned(), options);
      for (const lease of leases) {
        if (missing.has(lease.id)) lease.end('not-found');
        else lease.onRenewed(sent);
      }
    } catch (error) {
      this.connection.counts.renewalsFailed += leases.length;
      for (const lease of leases) {
        lease.renewalError = error;
        if (error instanceof Closed) lease.end('closed');
      }
      throw error;
    }
  }

  /** Returns the total time for which the event loop has been blocked, including a block that has only just ended. */
  blockedMs(): number {
    const { clock, counts } = this.connection;
    const lateMs = clock.now() - this.#checkDueAt;
    if (this.held.size > 0 && lateMs > BLOCKED_MIN_MS) {
      counts.blockedMs += lateMs;
      this.#checkDueAt += lateMs;
    }
    return counts.blockedMs;
  }

  keepsAlive(lease: HeldLease): boolean {
    return this.#groups.get(lease.ttlMs)?.leases.has(lease) ?? false;
  }

  onEnded(lease: HeldLease): void {
    // A new cluster may have granted the same id since the lease ended.
    if (this.held.get(lease.id) === lease) {
      this.held.delete(lease.id);
      this.onChanged(lease);
    }
    if (this.held.size === 0) this.#checkTimer.stop();
    const group = this.#groups.get(lease.ttlMs);
    group?.failed.delete(lease);
    if (!group?.leases.delete(lease) || group.leases.size > 0) return;
    group.roundTimer.stop();
    group.retryTimer.stop();
    this.#groups.delete(lease.ttlMs);
  }

  /**
   * Ends every lease here, and revokes those that were kept alive once their lock callbacks have returned. Holders may
   * be told in slices, because each lease keeps its deadline timer until its turn, and nothing is revoked before the last.
   */
  async close(): Promise<void> {
    const { pacer } = this.connection;
    const keptAlive: number[] = [];
    let pin = unpinned();
    for (const { leases } of this.#groups.values())
      for (const lease of leases) if (!lease.hasEnded && keptAlive.push(lease.id) === 1) pin = lease.pin;
    const inUse: Promise<void>[] = [];
    pacer.runEach([...this.held.values()], (lease) => {
      lease.end('closed');
      const unused = lease.whenUnused();
      if (unused !== undefined) inUse.push(unused);
    });
    await pacer.afterBacklog();
    await Promise.all(inUse);
    await this.revokeQuietly(keptAlive, pin);
  }

  /**
   * Joins the renewals of one turn that have the same options. Thousands of single ones would otherwise fill the
   * reserve for high-priority commands, and delay each other.
   */
  #sendRenewal(
    ids: readonly number[],
    { clusterId }: Pin,
    { timeoutMs, signal }: RequestOptions,
  ): RenewalBatch['missing'] {
    const open = this.#openBatch;
    const isAlike = open?.clusterId === clusterId && open.timeoutMs === timeoutMs && open.signal === signal;
    if (isAlike && open.ids.length + ids.length <= LEASE_LIMITS.leasesPerCommand) {
      open.ids.push(...ids);
      return open.missing;
    }
    const send = async (): RenewalBatch['missing'] => {
      await new Promise<void>((resolve) => this.connection.clock.endOfTurn(resolve));
      if (this.#openBatch === batch) this.#openBatch = null;
      return new Set(await this.proposeRenewal(batch.ids, batch, { clusterId }));
    };
    const batch: RenewalBatch = { clusterId, timeoutMs, signal, ids: [...ids], missing: send() };
    this.#openBatch = batch;
    return batch.missing;
  }

  #hold(lease: HeldLease, keepAlive: boolean): HeldLease {
    const { id, ttlMs } = lease;
    this.held.set(id, lease);
    this.onChanged(lease);
    this.#checkLater();
    if (!keepAlive) return lease;
    (this.#groups.get(ttlMs) ?? this.#addGroup(ttlMs)).leases.add(lease);
    this.#renewIfGrantWasSlow(lease);
    return lease;
  }

  /**
   * Renews a new lease at once, unless its first round may safely take twice as long as the grant did. The deadline counts
   * from the request, but the wait for that round counts from the answer. A slow cluster would otherwise end every new
   * lease, although it is fast enough to keep older ones alive.
   */
  #renewIfGrantWasSlow(lease: HeldLease): void {
    const { ttlMs, remainingMs } = lease;
    const tookMs = ttlMs * this.trustedShare - remainingMs;
    if (remainingMs === 0 || remainingMs > ttlMs / 3 + 2 * tookMs) return;
    // If this renewal fails, the first round repeats it.
    this.renew([lease], { timeoutMs: ttlMs }).catch(() => {});
  }

  #addGroup(ttlMs: number): RenewalGroup {
    const { clock } = this.connection;
    const group: RenewalGroup = {
      leases: new Set(),
      failed: new Set(),
      roundTimer: new Timer(clock),
      retryTimer: new Timer(clock),
    };
    this.#groups.set(ttlMs, group);
    this.#renewAfter(ttlMs / 3, group, ttlMs);
    return group;
  }

  #checkLater(): void {
    if (this.#checkTimer.isRunning) return;
    this.#checkDueAt = this.connection.clock.now() + CHECK_INTERVAL_MS;
    this.#checkTimer.start(CHECK_INTERVAL_MS, () => {
      this.blockedMs();
      const gainMs = this.#clocks.divergenceMs(this.connection.clock.now());
      this.#checkLater();
      this.connection.currentCluster();
      if (gainMs > 0) this.#onResumed(gainMs);
    });
  }

  /** Timers run on the monotonic clock, so a suspension has made all of them late. */
  #onResumed(lateMs: number): void {
    for (const lease of [...this.held.values()]) lease.checkDeadline();
    for (const [ttlMs, group] of this.#groups) if (lateMs >= ttlMs / 3) this.#renewAfter(0, group, ttlMs);
  }

  /** A round of renewals does not wait for the previous one, which may be stuck on a replica that was cut off. */
  #renewAfter(delayMs: number, group: RenewalGroup, ttlMs: number): void {
    group.roundTimer.start(delayMs, () => {
      this.#renewAfter(ttlMs / 3, group, ttlMs);
      this.#renewAll([...group.leases], group, ttlMs);
    });
  }

  /** Repeats only the renewals that fail. Under overload, the first batches would otherwise crowd out the last. */
  #renewAll(leases: readonly HeldLease[], group: RenewalGroup, ttlMs: number): void {
    const { failed, retryTimer } = group;
    failed.clear();
    retryTimer.stop();
    // A lease that has ended may still be in its group, and may be from another cluster than the rest of its batch.
    for (const batch of batchesOf(leases.filter((lease) => !lease.hasEnded))) {
      this.renew(batch, { timeoutMs: ttlMs }).catch(() => {
        for (const lease of batch) if (group.leases.has(lease)) failed.add(lease);
        if (failed.size > 0)
          retryTimer.startIfIdle(RETRY_MS, () => this.#renewAll([...failed], group, ttlMs));
      });
    }
  }
}

const GRANT_ATTEMPTS = 5;

function isLeaderChange(error: unknown): boolean {
  if (error instanceof OutcomeUnknown)
    return error.reason === 'leader-lost' || error.reason === 'result-unavailable';
  return error instanceof NotLeader || (error instanceof ProposalDropped && error.reason === 'overwritten');
}

function batchesOf<Item>(items: readonly Item[]): Item[][] {
  const size = LEASE_LIMITS.leasesPerCommand;
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}
