import { Closed, NotLeader, OutcomeUnknown, ProposalDropped } from '../common/errors.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import { ClockWatch, Stopwatch } from '../platform/clock-watch.ts';
import { Timer } from '../platform/timer.ts';
import { type Connection, isClusterChange, type Pin, RETRY_MS, unpinned, wasForeign } from './connection.ts';
import { LeaseLost } from './errors.ts';
import { ASSUMED, identifiers } from './origins.ts';
import { type Commands, LIMITS, type Queries } from './protocol.ts';

/** A lease that this process was granted. Disposing of it revokes it. */
export interface Lease extends AsyncDisposable {
  readonly id: number;
  /** The cluster that granted the lease. No other one is sent a call that names it. Kontiki always sets it. */
  readonly clusterId?: string | null | undefined;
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

/** Why a lease has ended. */
interface Loss {
  readonly reason: LeaseLost['reason'];
  readonly suspendedMs: number;
  readonly blockedMs: number;
  readonly cause: unknown;
}

/** How long `close` waits for the cluster to confirm a revocation. Without one, the lease expires by itself. */
const REVOKE_WITHIN_MS = 1000;
/** The interval at which a holder checks for a suspension and for a change of cluster, which no timer reports. */
const CHECK_INTERVAL_MS = 100;
/** A check that is later than this shows a blocked event loop. */
const BLOCKED_MIN_MS = 250;

/** Grants and renews the leases of one `Coordinator`. */
export class LeaseKeeper {
  readonly connection: Connection;
  /**
   * The share of a lease's time to live for which the holder trusts it. If every clock is within r of the true rate,
   * the cluster waits at least ttl / (1 + r) of true time, and the holder at most its own delay / (1 - r).
   */
  readonly trustedShare: number;
  /** The leases that have not ended belong to the current cluster, so their ids are unique. */
  readonly #held = new Map<number, HeldLease>();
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
    connection.onClusterGone = (clusterId) => {
      for (const lease of [...this.#held.values()])
        if (lease.clusterId === clusterId) lease.end('cluster-changed');
    };
  }

  async grant(ttlMs: number, keepAlive: boolean, options: RequestOptions): Promise<HeldLease> {
    const { connection } = this;
    for (let attempt = 1; ; attempt += 1) {
      connection.refuseWhenClosed();
      const pin = unpinned();
      try {
        let sent = new Stopwatch(connection.clock);
        const id = await connection.propose(['grant', ttlMs], options, pin);
        // A grant that waited for an election has used up much of the time that the holder may trust it for.
        if (sent.elapsedMs > ttlMs / 3) {
          const renewed = new Stopwatch(connection.clock);
          if (!(await this.#sendRenewal([id], pin, options)).has(id)) sent = renewed;
          else if (attempt < GRANT_ATTEMPTS) continue;
        }
        await connection.refuseIfForeign(pin, options);
        if (!connection.isClosed) return this.#hold(new HeldLease(this, id, pin, ttlMs, sent), keepAlive);
        await this.revokeQuietly([id], pin);
      } catch (error) {
        // Repeating a grant is harmless: a duplicate lease is empty, and expires.
        const isFollowed = wasForeign(error) || (isClusterChange(error) && !error.outcomeKnown);
        if (attempt >= GRANT_ATTEMPTS || !(isLeaderChange(error) || isFollowed)) throw error;
        await connection.pause(options.signal);
      }
    }
  }

  /** Returns the lease if this coordinator holds it. */
  find(id: number, { clusterId }: Pin): HeldLease | undefined {
    const lease = this.#held.get(id);
    return clusterId === null || clusterId === ASSUMED || lease?.clusterId === clusterId ? lease : undefined;
  }

  /** Reads a lease, and ends it here if the cluster no longer has it. */
  async get(id: number, pin: Pin, options?: ReadOptions): Promise<ReturnType<Queries['lease']>> {
    const held = this.find(id, pin);
    const found = await this.connection.read(['lease', id], options, pin).catch((error: unknown) => {
      if (wasForeign(error)) return null;
      throw error;
    });
    if (found === null) held?.end('not-found');
    return found;
  }

  /** Resolves with the store's revision, and the number of leases that existed. */
  async revoke(
    id: number,
    pin: Pin,
    options?: RequestOptions,
  ): Promise<readonly [revision: number, revoked: number]> {
    this.find(id, pin)?.end('revoked');
    const answer = await this.#sendRevocation([id], pin, options).catch((error: unknown) => {
      if (!wasForeign(error)) throw error;
      pin.clusterId = null;
      return this.connection.propose(['revoke', []], options, pin);
    });
    this.connection.origins.note(answer[0], pin.clusterId);
    return answer;
  }

  async revokeQuietly(ids: readonly number[], pin: Pin): Promise<void> {
    const options = { timeoutMs: REVOKE_WITHIN_MS };
    await Promise.allSettled(batchesOf(ids).map((batch) => this.#sendRevocation(batch, pin, options)));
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
    if (this.#held.size > 0 && lateMs > BLOCKED_MIN_MS) {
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
    if (this.#held.get(lease.id) === lease) {
      this.#held.delete(lease.id);
      this.connection.grants.note(identifiers.lease(lease.id), lease.clusterId);
    }
    if (this.#held.size === 0) this.#checkTimer.stop();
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
    pacer.runEach([...this.#held.values()], (lease) => {
      lease.end('closed');
      const unused = lease.whenUnused();
      if (unused !== undefined) inUse.push(unused);
    });
    await pacer.afterBacklog();
    await Promise.all(inUse);
    await this.revokeQuietly(keptAlive, pin);
  }

  #sendRevocation(
    ids: readonly number[],
    pin: Pin,
    options: RequestOptions = {},
  ): Promise<ReturnType<Commands['revoke']>> {
    const { connection } = this;
    // An id of unknown origin stands for the cluster at the time of the call, which may be replaced during the wait.
    const assumed = pin.clusterId === ASSUMED ? connection.currentCluster() : null;
    return connection.writes.after(options, async (remaining) => {
      if (assumed === null || assumed === connection.currentCluster())
        return connection.propose(['revoke', ids], remaining, pin);
      const why = `the command was not proposed: cluster ${assumed} has been replaced since the call`;
      throw new ProposalDropped(why, { reason: 'cluster-changed' });
    });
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
    if (isAlike && open.ids.length + ids.length <= LIMITS.leasesPerCommand) {
      open.ids.push(...ids);
      return open.missing;
    }
    const send = async (): RenewalBatch['missing'] => {
      await new Promise<void>((resolve) => this.connection.clock.endOfTurn(resolve));
      if (this.#openBatch === batch) this.#openBatch = null;
      return new Set(await this.connection.propose(['renew', batch.ids], batch, { clusterId }));
    };
    const batch: RenewalBatch = { clusterId, timeoutMs, signal, ids: [...ids], missing: send() };
    this.#openBatch = batch;
    return batch.missing;
  }

  #hold(lease: HeldLease, keepAlive: boolean): HeldLease {
    const { id, ttlMs } = lease;
    this.#held.set(id, lease);
    this.connection.grants.note(identifiers.lease(id), lease.clusterId);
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
    for (const lease of [...this.#held.values()]) lease.checkDeadline();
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

/** The holder's view of a lease. It ends on the holder's own clock, without any message from the cluster. */
export class HeldLease implements Lease {
  readonly id: number;
  readonly clusterId: string | null;
  readonly ttlMs: number;
  renewalError: unknown;
  readonly #keeper: LeaseKeeper;
  /** Created when `signal` is first read. A signal and its error cost far more than the rest of a lease. */
  #controller: AbortController | null = null;
  #loss: Loss | null = null;
  /** Started when the latest acknowledged renewal, or the grant, was sent. */
  #renewed: Stopwatch;
  /** The keeper's `blockedMs` at the latest acknowledgement. */
  #blockedBeforeMs: number;
  readonly #timer: Timer;
  /** The number of lock callbacks that are running under this lease. */
  #users = 0;
  #onUnused: (() => void) | null = null;

  constructor(keeper: LeaseKeeper, id: number, { clusterId }: Pin, ttlMs: number, sent: Stopwatch) {
    this.#keeper = keeper;
    this.id = id;
    this.clusterId = clusterId;
    this.ttlMs = ttlMs;
    this.#renewed = sent;
    this.#blockedBeforeMs = keeper.blockedMs();
    keeper.connection.counts.leases += 1;
    this.#timer = new Timer(keeper.connection.clock);
    this.#watchDeadline();
  }

  /** The pin of every call that names this lease. */
  get pin(): Pin {
    return { clusterId: this.clusterId };
  }

  get signal(): AbortSignal {
    if (this.#keeper.connection.isClosed) this.end('closed');
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#loss !== null) this.#abort(this.#loss);
    }
    return this.#controller.signal;
  }

  get hasEnded(): boolean {
    return this.#loss !== null;
  }

  get remainingMs(): number {
    this.#keeper.connection.currentCluster();
    if (this.#keeper.connection.isClosed) this.end('closed');
    return this.hasEnded ? 0 : this.#untilDeadline;
  }

  async renew(options: RequestOptions = {}): Promise<void> {
    this.signal.throwIfAborted();
    await this.#keeper.renew([this], options).catch((error: unknown) => {
      if (isClusterChange(error)) this.signal.throwIfAborted();
      throw error;
    });
    this.throwIfLost();
  }

  async revoke(options?: RequestOptions): Promise<void> {
    await this.#keeper.revoke(this.id, this.pin, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.end('revoked');
    await this.#keeper.revokeQuietly([this.id], this.pin);
  }

  isKeptBy(keeper: LeaseKeeper): boolean {
    return keeper === this.#keeper;
  }

  /** Reads the clock, because after a pause other callbacks can run before the overdue timer. */
  throwIfLost(): void {
    if (this.remainingMs === 0) this.end('not-renewed');
    this.signal.throwIfAborted();
  }

  /** Ends the lease if its deadline has passed, and otherwise sets its timer again. */
  checkDeadline(): void {
    this.#timer.stop();
    if (this.remainingMs === 0) this.end('not-renewed');
    else this.#watchDeadline();
  }

  onRenewed(sent: Stopwatch): void {
    if (sent.startedAt >= this.#renewed.startedAt) this.#renewed = sent;
    this.renewalError = undefined;
    // An acknowledgement that a block has held up comes too late to save the lease.
    if (this.#untilDeadline > 0) this.#blockedBeforeMs = this.#keeper.blockedMs();
  }

  /**
   * Only the clean-up can be left to a later turn. The cluster may be about to give this lease's locks to others, so
   * its holder must not run again with a signal that has not aborted.
   */
  end(given: LeaseLost['reason']): void {
    if (this.hasEnded) return;
    const { connection } = this.#keeper;
    const reason = connection.isClosed ? 'closed' : given;
    const suspendedMs = reason === 'not-renewed' ? Math.round(this.#renewed.suspendedMs) : 0;
    const blockedMs =
      reason === 'not-renewed' ? Math.round(this.#keeper.blockedMs() - this.#blockedBeforeMs) : 0;
    this.#loss = { reason, suspendedMs, blockedMs, cause: this.renewalError };
    connection.counts.leases -= 1;
    if (reason !== 'revoked' && reason !== 'closed') {
      connection.counts.leasesLost[reason] += 1;
      connection.counts.locksLost += this.#users;
    }
    // A lease that is not kept alive is meant to expire.
    const isUnexpected = reason !== 'revoked' && reason !== 'closed' && this.#keeper.keepsAlive(this);
    const cleanUp = (): void => {
      this.#timer.stop();
      this.#keeper.onEnded(this);
    };
    if (connection.isClosed) cleanUp();
    else connection.pacer.run(cleanUp);
    if (this.#controller !== null) this.#abort(this.#loss);
    if (isUnexpected) this.#logLoss(this.#loss);
  }

  #abort(loss: Loss): void {
    this.#controller?.abort(this.#errorOf(loss));
  }

  #logLoss(loss: Loss): void {
    this.#keeper.connection.problems.write(`lease ${loss.reason}`, 'warn', () => {
      const err = this.#errorOf(loss);
      return [{ err }, `${err.message}. Its locks and keys end with it`];
    });
  }

  #errorOf({ reason, suspendedMs, blockedMs, cause }: Loss): LeaseLost {
    const detail =
      suspendedMs >= CHECK_INTERVAL_MS
        ? `: since its last renewal, the machine was suspended or its wall clock was set forward by ${suspendedMs} ms`
        : blockedMs > 0
          ? `: since its last renewal, the event loop was blocked, or the process was paused, for at least ${blockedMs} ms`
          : '';
    return new LeaseLost(this.id, reason, cause, detail);
  }

  countUser(change: 1 | -1): void {
    this.#users += change;
    this.#keeper.connection.counts.locksHeld += change;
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
    return Math.max(0, this.ttlMs * this.#keeper.trustedShare - this.#renewed.elapsedMs);
  }

  #watchDeadline(): void {
    this.#timer.start(this.#untilDeadline, () => this.checkDeadline());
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
