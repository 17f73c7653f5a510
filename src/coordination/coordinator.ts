import { Buffer } from 'node:buffer';
import { DEFAULT_CLOCK_DRIFT_MAX_RATIO, DEFAULT_TTL_MS } from '../common/leases/limits.ts';
import { aLogger, type PlainLogger } from '../common/plain-logger.ts';
import { unpinned } from '../common/requests/pin.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import type { CoordinatorMetrics } from '../metrics/coordinator-metrics.ts';
import type { Clock } from '../platform/clock.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { processName } from '../platform/system/node-machine.ts';
import { checkedText, checkOptions, invalid, READ_OPTIONS, REQUEST_OPTIONS } from './arguments.ts';
import { Connection, type CoordinationCluster, checkCluster } from './connection.ts';
import { CoordinatorKeeper } from './coordinator-keeper.ts';
import { Elections } from './elections.ts';
import { CoordinationRefused } from './errors.ts';
import { JOB_STEPS_MAX, JobPacer } from './jobs/job-pacer.ts';
import { JobRequests } from './jobs/job-requests.ts';
import type { JobRunner } from './jobs/job-runner.ts';
import { Jobs } from './jobs/jobs.ts';
import { KeyValueStore } from './key-value.ts';
import { Leases } from './leases.ts';
import { LockRunner } from './lock-runner.ts';
import { Locks } from './locks.ts';
import { type CoordinationSettings, type CoordinationStatus, LIMITS } from './protocol.ts';
import { Mirrors } from './watches/mirror.ts';

export interface CoordinatorOptions {
  /** The default time to live of leases, and so of locks and leaders, from 100 ms to 30 days. Default: 10,000. */
  readonly ttlMs?: number | undefined;
  /**
   * How far the rate of this process's clock, and of each replica's, may differ from true time, from 0 to 0.25. A
   * holder gives up a lease early enough to allow for it. Default: 0.05, which is after 90% of the time to live.
   */
  readonly clockDriftMaxRatio?: number | undefined;
  /** The maximum number of open watches and election observers. Default: 10,000. */
  readonly watchersMax?: number | undefined;
  /**
   * Names this process in `locks.query` and `kontiki locks`, in at most 256 bytes. Default: the host name and the process
   * id, as in `web-1:4711`. With a `platform`, the default is empty, so that a simulation does not depend on its machine.
   */
  readonly owner?: string | undefined;
  /**
   * Receives what goes wrong in the background: the problems of jobs without an `onError`, lost leases, failing
   * mirrors, and a long wait for a lock that this coordinator holds. Default: the first and the last are process warnings.
   */
  readonly logger?: PlainLogger | undefined;
  /** Replaces the clock, for example in a simulation. A coordinator needs no randomness, and ignores other members. */
  readonly platform?: { readonly clock?: Clock | undefined } | undefined;
}

/**
 * Locks, elections, leases and a watched key-value store, over a node or a client. See docs/reference/coordination.md.
 *
 * @typeParam Value - The type of the values in the key-value store.
 */
export class Coordinator<Value = unknown> implements AsyncDisposable {
  /** The label `replica` of the metrics: the `owner` option if it is given, or else the node's id or the default owner. */
  readonly id: string;
  /** The label `group` of the metrics: the node's group, or empty on a client. */
  readonly group: string;
  /** A watched key-value store, with revisions and transactions. See docs/guide/keys-and-watches.md. */
  readonly kv: KeyValueStore<Value>;
  /** Leases, which delete their keys and release their locks when they are no longer renewed. */
  readonly leases: Leases;
  /** Named locks with fencing tokens, in the shape of the Web Locks API. See docs/guide/locks-and-jobs.md. */
  readonly locks: Locks;
  /** Leader elections among your own processes. The winner publishes a value, such as its address. */
  readonly elections: Elections;
  /** Scheduled jobs. Each occurrence runs on one of the instances that have scheduled the job. See docs/guide/locks-and-jobs.md. */
  readonly jobs: Jobs;
  readonly #closed = new AbortController();
  readonly #connection: Connection;
  readonly #keeper: CoordinatorKeeper;
  readonly #mirrors: Mirrors;
  readonly #jobRunners = new Map<string, JobRunner>();
  #closing: Promise<void> | null = null;

  /**
   * @param cluster - A node that was opened with `coordination()`, leader or not, or a client of such nodes.
   * @throws InvalidOptions
   */
  constructor(cluster: CoordinationCluster, options: CoordinatorOptions = {}) {
    checkCluster(cluster);
    checkOptions(options, ['ttlMs', 'clockDriftMaxRatio', 'watchersMax', 'owner', 'logger', 'platform']);
    const {
      ttlMs = DEFAULT_TTL_MS,
      clockDriftMaxRatio = DEFAULT_CLOCK_DRIFT_MAX_RATIO,
      watchersMax = 10_000,
      platform,
    } = options;
    if (!Number.isInteger(ttlMs) || ttlMs < LIMITS.ttlMinMs || ttlMs > LIMITS.ttlMaxMs)
      invalid(`ttlMs: expected an integer from ${LIMITS.ttlMinMs} to ${LIMITS.ttlMaxMs}`);
    if (!(Number.isFinite(clockDriftMaxRatio) && clockDriftMaxRatio >= 0 && clockDriftMaxRatio <= 0.25))
      invalid('clockDriftMaxRatio: expected a number from 0 to 0.25');
    if (!Number.isInteger(watchersMax) || watchersMax < 1)
      invalid('watchersMax: expected a positive integer');
    const { owner = platform === undefined ? processName() : '' } = options;
    if (Buffer.byteLength(checkedText('owner', owner)) > LIMITS.ownerBytes)
      invalid(`owner: expected at most ${LIMITS.ownerBytes} bytes`);
    const { logger } = options;
    for (const problem of logger === undefined
      ? []
      : aLogger('info', 'warn', 'error')('logger', logger, options))
      invalid(problem);
    this.#connection = new Connection(cluster, platform?.clock ?? nodeClock(), watchersMax, owner, logger);
    this.#keeper = new CoordinatorKeeper(this.#connection, clockDriftMaxRatio);
    const runner = new LockRunner(this.#keeper, ttlMs);
    const { id, group } = cluster as { readonly id?: unknown; readonly group?: unknown };
    this.id = options.owner ?? (typeof id === 'string' ? id : owner);
    this.group = typeof group === 'string' ? group : '';
    this.#mirrors = new Mirrors(this.#connection);
    this.kv = new KeyValueStore(this.#keeper, runner.holds, this.#mirrors);
    this.leases = new Leases(this.#keeper, ttlMs);
    this.locks = new Locks(this.#connection, runner);
    this.elections = new Elections(this.#connection, runner);
    this.jobs = new Jobs({
      connection: this.#connection,
      locks: this.locks,
      kv: this.kv,
      requests: new JobRequests(this.#connection),
      pacer: new JobPacer(Object(platform)[JOB_STEPS_MAX]),
      runners: this.#jobRunners,
      revokeUnusedLease: () => runner.revokeUnusedLease(),
      ttlMs,
      closed: this.#closed.signal,
    });
  }

  /** Resolves with the current revision, the sizes that the limits apply to, and the settings. */
  async status(options: ReadOptions = {}): Promise<CoordinationStatus> {
    checkOptions(options, READ_OPTIONS);
    this.#connection.refuseWhenClosed();
    const pin = unpinned();
    const status = await this.#connection.read(['status'], options, pin);
    // The caller may be checking whether the group runs this state machine at all, so any answer is returned.
    if (typeof status?.revision === 'number') this.#connection.origins.note(status.revision, pin.clusterId);
    return status;
  }

  /** Returns this coordinator's metrics as plain data, in the same form as `node.metrics()`. */
  metrics(): CoordinatorMetrics {
    const { counts, watchers } = this.#connection;
    const { staleMs } = this.#mirrors;
    const byJob = (measure: (job: JobRunner) => number): CoordinatorMetrics['coordination_job_runs_total'] =>
      Array.from(this.#jobRunners, ([name, job]) => ({ labels: { name }, value: measure(job) }));
    return {
      coordination_locks_held: counts.locksHeld,
      coordination_locks_waiting: counts.locksWaiting,
      coordination_lock_wait_seconds: counts.lockWaits.value(),
      coordination_locks_lost_total: counts.locksLost,
      coordination_leases: counts.leases,
      coordination_leases_lost_total: Object.entries(counts.leasesLost).map(([reason, value]) => ({
        labels: { reason },
        value,
      })),
      coordination_lease_renewals_failed_total: counts.renewalsFailed,
      coordination_event_loop_blocked_seconds_total: counts.blockedMs / 1000,
      coordination_watchers: watchers,
      coordination_mirror_stale_seconds: staleMs === null ? null : staleMs / 1000,
      coordination_mirror_reloads_total: counts.mirrorReloads,
      coordination_job_runs_total: byJob((job) => job.counts.runs),
      coordination_job_failures_total: byJob((job) => job.counts.failures),
      coordination_job_skips_total: byJob((job) => job.counts.skips),
      coordination_job_consecutive_failures: byJob((job) => job.consecutiveFailures),
      coordination_job_running_seconds: byJob((job) => job.runningMs / 1000),
      coordination_job_overdue_seconds: byJob((job) => job.overdueMs / 1000),
    };
  }

  /** Changes settings for the whole cluster. They pass through the log, so all replicas refuse the same commands. */
  async configure(changes: Partial<CoordinationSettings>, options: RequestOptions = {}): Promise<void> {
    checkOptions(options, REQUEST_OPTIONS);
    this.#connection.refuseWhenClosed();
    await this.#connection.propose(['configure', changes], options);
  }

  /**
   * Raises revisions, tokens and lease ids by `by`, as a restore does, and resolves with the new revision. Use it in an
   * empty cluster that replaces another. Reads and watches from earlier revisions then fail with `Compacted`.
   *
   * @throws CoordinationRefused with the reason `invalid` if `by` exceeds 10¹⁴, or the revision would exceed 4 × 10¹⁵.
   */
  async jump(by: number, options: RequestOptions = {}): Promise<number> {
    checkOptions(options, REQUEST_OPTIONS);
    this.#connection.refuseWhenClosed();
    const [{ clock }, { timeoutMs, signal }, pin] = [this.#connection, options, unpinned()];
    const begunAt = clock.now();
    // Old entries must replay as they did, so the state machine cannot make this check.
    const [current] = await this.#connection.read(
      ['revision'],
      { timeoutMs, signal, consistency: 'linearizable' },
      pin,
    );
    if (by > LIMITS.jumpedRevision - current)
      throw new CoordinationRefused(
        'invalid',
        `jump: the revision is ${current}, and may rise only to ${LIMITS.jumpedRevision}, because restores need the numbers above that`,
      );
    const remainingMs = timeoutMs && Math.max(1, timeoutMs - (clock.now() - begunAt));
    const revision = await this.#connection.propose(['jump', by], { timeoutMs: remainingMs, signal }, pin);
    this.#connection.origins.note(revision, pin.clusterId);
    return revision;
  }

  /**
   * Ends all watches, mirrors and jobs, and aborts the signals of all leases, locks and leaderships. Waits until the lock
   * callbacks and job handlers have returned, but not beyond their leases, and then revokes the leases.
   * Leaves the node or client open. Idempotent.
   */
  close(): Promise<void> {
    this.#connection.close();
    this.#closing ??= this.#keeper.close();
    this.#closed.abort();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
