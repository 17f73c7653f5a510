import { Closed } from '../../common/errors.ts';
import { LeaseLost } from '../../common/leases/lease-lost.ts';
import { type Pin, unpinned } from '../../common/requests/pin.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { sleep, Timer } from '../../platform/timer.ts';
import { type Connection, isTransient, wasForeign } from '../connection.ts';
import { CoordinationRefused } from '../errors.ts';
import { successor } from '../key-order.ts';
import type { Lock } from '../lock-runner.ts';
import { runSteps } from '../machine/work.ts';
import { type Condition, JOB_KEY_PREFIX, JOB_REQUEST_PREFIX, type Step } from '../protocol.ts';
import { type ClockContext, JobClock, type JobProgress, READING_TTLS, type Verdict } from './job-clock.ts';
import { callHandler, type JobHandler } from './job-handler.ts';
import type { JobPacer } from './job-pacer.ts';
import type { JobProblem } from './job-problem.ts';
import {
  afterAttempt,
  type Claim,
  type Ending,
  type JobRecord,
  lastAttemptOf,
  manualTimeOf,
  parseRecord,
  type SkipPolicy,
  sortOut,
} from './job-record.ts';
import { dateOf, JobReporter } from './job-reporter.ts';
import type { JobRequests } from './job-requests.ts';
import { jobLockOf, type StatusSources } from './job-status.ts';
import { isSameSpec, type Schedule, scheduleOf } from './schedule.ts';

/** The calls of the handler on this instance, those that threw or timed out, and the occurrences that it skipped or abandoned. */
export interface JobCounts {
  runs: number;
  failures: number;
  skips: number;
}

export interface JobContext extends ClockContext, StatusSources {
  readonly connection: Connection;
  readonly requests: JobRequests;
  readonly pacer: JobPacer;
  /** The jobs that are scheduled on this coordinator, for its metrics. */
  readonly runners: Map<string, JobRunner>;
  /** Aborts when the coordinator is closed. */
  readonly closed: AbortSignal;
}

interface JobDefinition extends SkipPolicy {
  readonly name: string;
  readonly schedule: Schedule;
  readonly handler: JobHandler;
  readonly timeoutMs: number | undefined;
  readonly retriesMax: number;
  readonly retryDelayMs: number;
  readonly onError: ((problem: JobProblem) => unknown) | undefined;
}

/** A record as it was read. */
interface Stored extends JobProgress {
  /** The revision of the request for a manual run, or 0. */
  readonly request: number;
  /** Whether the record's key was deleted or overwritten. */
  readonly isLost: boolean;
  readonly revision: number;
  readonly pin: Pin;
}

/** A handler that ends its process must not end every instance for ever. */
const INTERRUPTIONS_MAX = 10;
const POLL_MS = 10;
/**
 * A job keeps its slot for this many times as long as the request for its lock took, but at most for `SLOT_MS`. A quick run
 * ends within that, and a long one, here or on another instance, must not hold up other jobs while the cluster is idle.
 */
const SLOT_REQUESTS = 5;
const SLOT_MS = 250;
const ERROR_LENGTH_MAX = 200;

/**
 * One job on one instance. An occurrence is claimed in the job's record under the job's lock, and stays there until it
 * is done. The other instances queue for the lock meanwhile, so the next holder finds an unfinished claim and repeats it.
 */
export class JobRunner {
  readonly counts: JobCounts = { runs: 0, failures: 0, skips: 0 };
  /** How late the next occurrence was when the record was last read. */
  overdueMs = 0;
  readonly #context: JobContext;
  readonly #job: JobDefinition;
  readonly #key: string;
  readonly #requestKey: string;
  readonly #time: JobClock;
  readonly #stopped = new AbortController();
  /** Ends the wait that follows the latest read of the record. */
  #woken = new AbortController();
  /** The monotonic time at which the running handler was called. */
  #runningSince: number | null = null;
  readonly #reporter: JobReporter;
  #recordedSchedule: Schedule;
  /** Takes the place of a record that has been deleted, so that `kv.delete({})` loses no occurrence. */
  #lastRecord: JobRecord | null = null;
  /** The number of times that the record was found at this revision with nothing to do yet. */
  #polls = { revision: 0, count: 0 };
  /** The monotonic time since which this instance's clock has disagreed. Infinity once that has been reported. */
  #disagreesSince: number | null = null;

  constructor(context: JobContext, job: JobDefinition) {
    this.#context = context;
    this.#job = job;
    this.#reporter = new JobReporter(job, context.connection, this.counts);
    this.#key = JOB_KEY_PREFIX + job.name;
    this.#requestKey = JOB_REQUEST_PREFIX + job.name;
    this.#time = new JobClock(job.name, job.schedule, context.connection.clock, context);
    this.#recordedSchedule = job.schedule;
  }

  get consecutiveFailures(): number {
    return lastAttemptOf(this.#lastRecord)?.consecutiveFailures ?? 0;
  }

  get runningMs(): number {
    return this.#runningSince === null ? 0 : this.#context.connection.clock.now() - this.#runningSince;
  }

  /** Resolves once the job has been stopped and its handler has returned. Never rejects. */
  async run(): Promise<void> {
    const stopListening = onAbort(this.#context.closed, () => this.stop());
    this.#context.requests.listen(this.#job.name, () => this.#woken.abort(), this.#stopped.signal);
    await Promise.all([
      this.#repeat((release) => this.#vote(release)),
      this.#repeat((release) => this.#advance(release)),
    ]);
    stopListening();
  }

  stop(): void {
    this.#stopped.abort();
    this.#woken.abort();
  }

  async #repeat(step: (release: () => void) => Promise<void>): Promise<void> {
    const { connection, ttlMs, pacer } = this.#context;
    const { signal } = this.#stopped;
    for (let refusal = ''; !signal.aborted;) {
      try {
        await pacer.run(signal, step);
        refusal = '';
      } catch (cause) {
        if (cause instanceof Closed || (cause instanceof LeaseLost && cause.reason === 'closed')) this.stop();
        const isOutage = signal.aborted || isTransient(cause) || wasForeign(cause);
        if (!isOutage && refusal !== messageOf(cause)) {
          refusal = messageOf(cause);
          this.#reporter.report('refused', `cannot run, and keeps trying: ${refusal}`, { cause });
        }
        await (isOutage ? connection.pause(signal) : sleep(connection.clock, ttlMs, signal));
      }
    }
  }

  async #vote(release: () => void): Promise<void> {
    await this.#time.publish(await this.#read(), this.#stopped.signal, release);
  }

  async #advance(release: () => void): Promise<void> {
    const { signal } = this.#stopped;
    this.#woken = new AbortController();
    const stored = await this.#read();
    const verdict = await this.#time.decide(stored, signal);
    if (verdict === null || !hasWork(stored, verdict)) {
      release();
      return this.#wait(stored, verdict !== null);
    }
    await this.#claimInSlot(release);
    this.#time.afterLock();
  }

  #claimInSlot(release: () => void): Promise<void> {
    const { connection, locks } = this.#context;
    const { clock, lockChanges } = connection;
    const { signal } = this.#stopped;
    const [slot, askedAt] = [new Timer(clock), clock.now()];
    slot.start(SLOT_MS, release);
    const claimed = locks.request(jobLockOf(this.#job.name), { signal }, (lock) => this.#claim(lock));
    void lockChanges.after({}, async () => {
      const tookMs = clock.now() - askedAt;
      if (slot.isRunning && SLOT_REQUESTS * tookMs < SLOT_MS)
        slot.start(Math.ceil((SLOT_REQUESTS - 1) * tookMs), release);
    });
    return claimed.finally(() => slot.stop());
  }

  /** Sleeps until the next occurrence by this instance's clock, and from then on polls for the votes of the others. */
  #wait({ record, schedule, revision }: Stored, hasVotes: boolean): Promise<void> {
    const { connection, ttlMs } = this.#context;
    const { clock } = connection;
    const leftMs = record === null ? 0 : schedule.after(record.through) - clock.wall();
    const isBehind = this.#time.checkBehind(record);
    this.#disagreesSince = isBehind || leftMs < -ttlMs ? (this.#disagreesSince ?? clock.now()) : null;
    if (clock.now() - (this.#disagreesSince ?? clock.now()) > 4 * ttlMs) {
      this.#disagreesSince = Number.POSITIVE_INFINITY;
      const dates = `${dateOf(clock.wall())} here, but the job has reached ${dateOf(record?.through ?? 0)}`;
      this.#reporter.report(
        'clock',
        `does not follow this instance's clock: it is ${dates}: check the date of every instance`,
      );
    }
    if (this.#polls.revision !== revision) this.#polls = { revision, count: 0 };
    const isPolling = !hasVotes || isBehind || leftMs <= 0 || schedule !== this.#job.schedule;
    const delayMs = isPolling
      ? backoffMs({ fromMs: POLL_MS, toMs: ttlMs / 10 }, this.#polls.count++)
      : Math.min(leftMs, this.#time.checkIntervalMs);
    return sleep(clock, Math.ceil(delayMs), this.#woken.signal);
  }

  /** Claims and runs the unfinished run, or else a requested one, or else the oldest occurrence that is due. */
  async #claim(lock: Lock): Promise<void> {
    const stored = await this.#read();
    const verdict = await this.#persist(() => this.#time.decide(stored, this.#stopped.signal));
    if (lock.signal.aborted || verdict === null || !hasWork(stored, verdict)) return;
    const caughtUp = this.#abandonIfInterrupted(await this.#catchUp(stored, verdict));
    const record = this.#withNextRun(caughtUp, stored, verdict);
    const next = record.current ?? record.manual;
    const claim = next && { ...next, token: lock.token, attempts: next.attempts + 1 };
    const claimed =
      claim?.request === undefined ? { ...record, current: claim ?? null } : { ...record, manual: claim };
    const revision = await this.#write(claimed, stored, lock);
    if (revision !== null && claim !== undefined)
      await this.#attempt(claim, claimed, { ...stored, revision, request: 0 }, lock);
  }

  #withNextRun(record: JobRecord, { request, schedule }: Stored, { latest }: Verdict): JobRecord {
    if (record.current !== null || record.manual !== undefined) return record;
    const unstarted = { token: 0, attempts: 0, failures: 0 };
    const [scheduledFor, ...waiting] = record.waiting;
    // Manual and scheduled runs take turns, so that neither kind can keep the other from running.
    if (scheduledFor !== undefined && (request === 0 || lastAttemptOf(record)?.request !== undefined))
      return { ...record, current: { scheduledFor, ...unstarted }, waiting };
    if (request === 0) return record;
    const time = manualTimeOf(record, schedule, Math.min(this.#context.connection.clock.wall(), latest));
    return { ...record, manual: { scheduledFor: time, ...unstarted, request } };
  }

  /** Returns the record at the job's time, and reports the occurrences that are skipped on the way. */
  async #catchUp(stored: Stored, { now, isConfirmed, isDeclared }: Verdict): Promise<JobRecord> {
    const { clock } = this.#context.connection;
    const own = this.#job.schedule.spec;
    let { record } = stored;
    if (stored.isLost)
      this.#reporter.report(
        'record-lost',
        `continues from ${dateOf(record?.through ?? now)}: its key ${this.#key} was deleted or overwritten`,
      );
    if (record !== null && now < record.through)
      this.#reporter.report(
        'clock',
        `goes back from ${dateOf(record.through)} to ${dateOf(now)}, because a date was wrong`,
      );
    if (record === null || now < record.through) {
      const current = record?.current && record.current.scheduledFor <= now ? record.current : null;
      const waiting = record?.waiting.filter((at) => at <= now) ?? [];
      record = {
        schedule: own,
        through: now,
        isConfirmed,
        current,
        waiting,
        busyUntil: 0,
        manual: record?.manual,
      };
    }
    // The end of a manual run is a date of one clock, which must not make an occurrence late by being wrong.
    const manualEndedAt = Math.min(record.lastManual?.endedAt ?? 0, this.#time.supportedWall);
    // A skip is reported before it is recorded, so a crash in between repeats the report instead of losing it.
    const { waiting, skips } = await runSteps(
      clock,
      sortOut(record, stored.schedule, now, this.#job, manualEndedAt),
    );
    for (const skip of skips) this.#reporter.skipped(skip);
    // A new schedule starts now, so its earlier occurrences do not count as missed.
    return { ...record, schedule: isDeclared ? record.schedule : own, through: now, isConfirmed, waiting };
  }

  #abandonIfInterrupted(record: JobRecord): JobRecord {
    const claim = record.current ?? record.manual;
    if (claim === undefined || claim.attempts - claim.failures < INTERRUPTIONS_MAX) return record;
    const why = `was interrupted ${INTERRUPTIONS_MAX} times`;
    this.#reporter.abandoned(claim, why);
    return afterAttempt(record, claim, this.#ending('interrupted', `the run ${why}`), false);
  }

  #ending(result: Ending['result'], cause: unknown): Ending {
    const { clock, owner } = this.#context.connection;
    const error = result === 'succeeded' ? null : messageOf(cause).slice(0, ERROR_LENGTH_MAX);
    return {
      result,
      error,
      endedAt: Math.floor(clock.wall()),
      durationMs: Math.floor(this.runningMs),
      owner,
    };
  }

  async #attempt(claim: Claim, record: JobRecord, stored: Stored, lock: Lock): Promise<void> {
    const { connection, ttlMs, closed } = this.#context;
    const { clock } = connection;
    const { handler, retriesMax, retryDelayMs, timeoutMs } = this.#job;
    if (lock.signal.aborted) return;
    // Skips are found only after the run, so a handler that never returns would stop the job without a word.
    const { after } = stored.schedule;
    const slowMs = Math.max(after(after(record.through)) - record.through, READING_TTLS * ttlMs);
    const slow = clock.setTimer(Math.min(slowMs, 2 ** 40), () => this.#reporter.slow(claim));
    const stopListening = onAbort(this.#stopped.signal, () => clock.clearTimer(slow));
    const reportLoss = (): void => {
      if (!this.#stopped.signal.aborted) this.#reporter.interrupted(claim, lock.signal.reason);
    };
    this.counts.runs += 1;
    this.#runningSince = clock.now();
    const limits = { clock, timeoutMs, graceMs: ttlMs, closed };
    const { result, cause } = await callHandler(handler, claim, lock, limits);
    const ending = this.#ending(result, cause);
    this.#runningSince = null;
    clock.clearTimer(slow);
    stopListening();
    if (result === 'interrupted') return reportLoss();
    const isRetried = result !== 'succeeded' && claim.failures < retriesMax;
    if (result === 'succeeded') this.#reporter.succeeded(lastAttemptOf(record)?.consecutiveFailures ?? 0);
    else this.#reporter.failed(claim, cause, isRetried);
    if ((await this.#writeOutcome(afterAttempt(record, claim, ending, isRetried), stored)) === null)
      return reportLoss();
    if (isRetried)
      await sleep(
        clock,
        backoffMs({ fromMs: retryDelayMs, toMs: 64 * retryDelayMs }, claim.failures),
        lock.signal,
      );
  }

  /** The outcome needs no lock: if the record is unchanged, no other instance has claimed the occurrence since. */
  async #writeOutcome(record: JobRecord, stored: Stored): Promise<number | null> {
    try {
      return await this.#write(record, stored, null);
    } catch (error) {
      if (!(error instanceof CoordinationRefused && error.reason === 'store-full')) throw error;
      // A full store accepts a record that shrinks. Losing the details is better than repeating the run.
      return this.#write({ ...record, last: undefined, lastManual: stored.record?.lastManual }, stored, null);
    }
  }

  async #read(): Promise<Stored> {
    const pin = unpinned();
    const options = { consistency: 'linearizable', signal: this.#stopped.signal } as const;
    const { connection } = this.#context;
    const [row, requestRow] = await Promise.all([
      this.#persist(() => connection.read(['get', this.#key], options, pin)),
      this.#persist(() => connection.read(['get', this.#requestKey], options)),
    ]);
    const [found, revision, request] = [parseRecord(row?.[1]), row?.[3] ?? 0, requestRow?.[3] ?? 0];
    // The manual runs of a lost record name revisions, which may be those of another cluster.
    const record =
      found ?? (this.#lastRecord && { ...this.#lastRecord, manual: undefined, lastManual: undefined });
    const schedule = this.#scheduleOf(record);
    this.#lastRecord = record;
    if (record !== null)
      this.overdueMs = Math.max(
        0,
        connection.clock.wall() - (record.waiting[0] ?? schedule.after(record.through)),
      );
    const isLost = found === null && (record !== null || revision !== 0);
    const isBusy = request !== 0 || (record?.current ?? record?.manual ?? record?.waiting[0]) !== undefined;
    return { record, schedule, isLost, isBusy, revision, request, pin };
  }

  #scheduleOf(record: JobRecord | null): Schedule {
    const own = this.#job.schedule;
    if (record === null || isSameSpec(record.schedule, own.spec)) return own;
    if (!isSameSpec(record.schedule, this.#recordedSchedule.spec))
      this.#recordedSchedule = scheduleOf(record.schedule);
    return this.#recordedSchedule;
  }

  /**
   * Replaces the record if it is still as it was read. Returns its new revision, or null. It also works while the
   * coordinator is closing, so that a run that finishes then is not repeated.
   */
  async #write(
    record: JobRecord,
    { revision, request, pin }: Stored,
    lock: Lock | null,
  ): Promise<number | null> {
    const { connection } = this.#context;
    const [key, text] = [this.#key, JSON.stringify(record)];
    const conditions: Condition[] = [['modRevision', key, '=', revision]];
    if (lock !== null) conditions.push(['lock', lock.name, lock.token]);
    const steps: Step[] = [['put', key, text, 0, false]];
    // A request moves into the record atomically, so that a crash can neither lose it nor have it served twice.
    if (record.manual?.request === request) {
      conditions.push(['modRevision', this.#requestKey, '=', request]);
      steps.push(['delete', this.#requestKey, successor(this.#requestKey), false]);
    }
    const command = ['transaction', conditions, steps, [['get', key, successor(key), 1]]] as const;
    const [written, succeeded, [found]] = await this.#persist(() => connection.propose(command, {}, pin));
    // An earlier attempt whose outcome was unknown may have written the record.
    const row = found?.[1][0];
    return succeeded ? written : row?.[1] === text ? row[3] : null;
  }

  /** Repeats a call through an outage or an overload, so that a holder of the lock need not queue again. */
  async #persist<Answer>(call: () => Promise<Answer>): Promise<Answer> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isTransient(error) || this.#stopped.signal.aborted) throw error;
      }
      await this.#context.connection.pause();
    }
  }
}

function hasWork(
  { record, schedule, isLost, isBusy }: Stored,
  { now, isConfirmed, isDeclared }: Verdict,
): boolean {
  if (record === null || isLost || isBusy) return true;
  const { through } = record;
  return now < through || schedule.after(through) <= now || isConfirmed !== record.isConfirmed || !isDeclared;
}
