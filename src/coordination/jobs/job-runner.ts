import { Closed } from '../../index.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import { type Connection, isTransient, type Pin, unpinned, wasForeign } from '../connection.ts';
import { LeaseLost } from '../errors.ts';
import type { Lock } from '../lock-runner.ts';
import type { Locks } from '../locks.ts';
import { runSteps } from '../machine/work.ts';
import type { Condition } from '../protocol.ts';
import { JOB_KEY_PREFIX } from '../protocol.ts';
import type { Fence } from '../transactions.ts';
import { JobClock, READING_TTLS, type Verdict } from './job-clock.ts';
import { JobProblem } from './job-problem.ts';
import {
  type Claim,
  type JobRecord,
  OCCURRENCES_MAX,
  parseRecord,
  type SkipPolicy,
  sortOut,
} from './job-record.ts';
import { isSameSpec, type Schedule, scheduleOf } from './schedule.ts';

/** One attempt at an occurrence. */
export interface JobRun {
  readonly scheduledFor: Date;
  /** Counts the attempts at this occurrence on all instances, from 1. */
  readonly attempt: number;
  /** The fencing token, which is greater than that of every earlier run. */
  readonly token: number;
  /** The lock that the run holds, for `ifLock`. */
  readonly lock: Fence;
  /** Aborts when the lock is lost or the job is stopped. If the handler has taken it, the occurrence is then repeated. */
  readonly signal: AbortSignal;
}

export type JobHandler = (run: JobRun) => unknown;

/** The calls of the handler on this instance, those that threw, and the occurrences that it skipped or abandoned. */
export interface JobCounts {
  runs: number;
  failures: number;
  skips: number;
}

export interface JobContext {
  readonly connection: Connection;
  readonly locks: Locks;
  readonly ttlMs: number;
  /** Aborts when the coordinator is closed. */
  readonly closed: AbortSignal;
}

interface JobDefinition extends SkipPolicy {
  readonly name: string;
  readonly schedule: Schedule;
  readonly handler: JobHandler;
  readonly retriesMax: number;
  readonly retryDelayMs: number;
  readonly onError: ((problem: JobProblem) => unknown) | undefined;
}

/** A record as it was read, with the schedule that it names. */
interface Stored {
  readonly record: JobRecord | null;
  readonly schedule: Schedule;
  /** Whether the record's key was deleted or overwritten. */
  readonly isLost: boolean;
  readonly revision: number;
  readonly pin: Pin;
}

/** A handler that ends its process must not end every instance for ever. */
const INTERRUPTIONS_MAX = 10;
const POLL_MS = 10;

/**
 * One job on one instance. An occurrence is claimed in the job's record under the job's lock, and stays there until it
 * is done. The other instances queue for the lock meanwhile, so the next holder finds an unfinished claim and repeats it.
 */
export class JobRunner {
  readonly counts: JobCounts = { runs: 0, failures: 0, skips: 0 };
  readonly #context: JobContext;
  readonly #job: JobDefinition;
  readonly #key: string;
  readonly #time: JobClock;
  readonly #stopped = new AbortController();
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
    this.#key = JOB_KEY_PREFIX + job.name;
    this.#time = new JobClock(job.name, context.locks, context.connection.clock, context.ttlMs);
    this.#recordedSchedule = job.schedule;
  }

  /** Resolves once the job has been stopped and its handler has returned. Never rejects. */
  async run(): Promise<void> {
    const stopListening = onAbort(this.#context.closed, () => this.stop());
    await Promise.all([this.#repeat(() => this.#vote()), this.#repeat(() => this.#advance())]);
    stopListening();
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    const { connection, ttlMs } = this.#context;
    const { signal } = this.#stopped;
    for (let refusal = ''; !signal.aborted; ) {
      try {
        await step();
        refusal = '';
      } catch (cause) {
        if (cause instanceof Closed || (cause instanceof LeaseLost && cause.reason === 'closed')) this.stop();
        const isOutage = signal.aborted || isTransient(cause) || wasForeign(cause);
        if (!isOutage && refusal !== messageOf(cause)) {
          refusal = messageOf(cause);
          this.#report('refused', `cannot run, and keeps trying: ${refusal}`, { cause });
        }
        await (isOutage ? connection.pause(signal) : sleep(connection.clock, ttlMs, signal));
      }
    }
  }

  async #vote(): Promise<void> {
    const { record, schedule } = await this.#read();
    const own = this.#job.schedule;
    const after = (time: number): number => Math.min(schedule.after(time), own.after(time));
    await this.#time.publish(own.spec, this.#time.checkBehind(record), after, this.#stopped.signal);
  }

  async #advance(): Promise<void> {
    const { signal } = this.#stopped;
    const stored = await this.#read();
    const verdict = await this.#time.decide(stored.record, signal);
    if (verdict === null || !hasWork(stored, verdict)) return this.#wait(stored, verdict !== null);
    await this.#context.locks.request(`kontiki:job/${this.#job.name}`, { signal }, (lock) =>
      this.#claim(lock),
    );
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
      this.#report(
        'clock',
        `does not follow this instance's clock: it is ${dates}: check the date of every instance`,
      );
    }
    if (this.#polls.revision !== revision) this.#polls = { revision, count: 0 };
    const isPolling = !hasVotes || isBehind || leftMs <= 0 || schedule !== this.#job.schedule;
    const delayMs = isPolling
      ? backoffMs({ fromMs: POLL_MS, toMs: ttlMs / 10 }, this.#polls.count++)
      : Math.min(leftMs, READING_TTLS * ttlMs);
    return sleep(clock, Math.ceil(delayMs), this.#stopped.signal);
  }

  /** Brings the record up to the job's time, and claims and runs the oldest occurrence that is not done. */
  async #claim(lock: Lock): Promise<void> {
    const { clock } = this.#context.connection;
    const stored = await this.#read();
    const verdict = await this.#persist(() => this.#time.decide(stored.record, this.#stopped.signal));
    if (lock.signal.aborted || verdict === null || !hasWork(stored, verdict)) return;
    const { now, isConfirmed, isDeclared } = verdict;
    const own = this.#job.schedule.spec;
    let { record } = stored;
    if (stored.isLost)
      this.#report(
        'record-lost',
        `continues from ${dateOf(record?.through ?? now)}: its key ${this.#key} was deleted or overwritten`,
      );
    if (record !== null && now < record.through)
      this.#report(
        'clock',
        `goes back from ${dateOf(record.through)} to ${dateOf(now)}, because a date was wrong`,
      );
    if (record === null || now < record.through) {
      const current = record?.current && record.current.scheduledFor <= now ? record.current : null;
      const waiting = record?.waiting.filter((at) => at <= now) ?? [];
      record = { schedule: own, through: now, isConfirmed, current, waiting, busyUntil: 0 };
    }
    // A skip is reported before it is recorded, so a crash in between repeats the report instead of losing it.
    const { waiting, skips } = await runSteps(clock, sortOut(record, stored.schedule, now, this.#job));
    for (const { reason, from, to, count } of skips) {
      const number = count === OCCURRENCES_MAX ? `at least ${count}` : count;
      const which =
        count === 1
          ? `the occurrence of ${dateOf(from)}`
          : `${number} occurrences from ${dateOf(from)} to ${dateOf(to)}`;
      const why =
        reason === 'missed'
          ? 'too late to run (see the options catchUpMax and lateMaxMs)'
          : 'due during a run (overlap)';
      this.#skip(reason, `skips ${which}: ${why}`, from, to, count);
    }
    let claim = record.current;
    if (claim !== null && claim.attempts - claim.failures >= INTERRUPTIONS_MAX) {
      const at = claim.scheduledFor;
      this.#skip(
        'abandoned',
        `gives up the occurrence of ${dateOf(at)}, which was interrupted ${INTERRUPTIONS_MAX} times`,
        at,
      );
      claim = null;
    }
    const scheduledFor = claim?.scheduledFor ?? waiting.shift();
    const { attempts = 0, failures = 0 } = claim ?? {};
    const current =
      scheduledFor === undefined
        ? null
        : { scheduledFor, token: lock.token, attempts: attempts + 1, failures };
    // A new schedule starts now, so its earlier occurrences do not count as missed.
    const schedule = isDeclared ? record.schedule : own;
    const claimed = { ...record, schedule, through: now, isConfirmed, current, waiting };
    const revision = await this.#write(claimed, stored, lock);
    if (revision !== null && current !== null)
      await this.#attempt(current, claimed, { ...stored, revision }, lock);
  }

  async #attempt(claim: Claim, record: JobRecord, stored: Stored, lock: Lock): Promise<void> {
    const { connection, ttlMs } = this.#context;
    const { clock } = connection;
    const { handler, retriesMax, retryDelayMs } = this.#job;
    const { scheduledFor: at, attempts: attempt, token } = claim;
    if (lock.signal.aborted) return;
    const startedAt = clock.now();
    let hasSignal = false;
    let current: Claim | null = null;
    // Skips are found only after the run, so a handler that never returns would stop the job without a word.
    const { after } = stored.schedule;
    const slowMs = Math.max(after(after(record.through)) - record.through, READING_TTLS * ttlMs);
    const slow = clock.setTimer(Math.min(slowMs, 2 ** 40), () =>
      this.#report('slow', `is still running the occurrence of ${dateOf(at)}, which holds up later ones`),
    );
    const stopListening = onAbort(this.#stopped.signal, () => clock.clearTimer(slow));
    const reportLoss = (): void => {
      if (this.#stopped.signal.aborted) return;
      const cause = lock.signal.reason;
      const why = cause === undefined ? "the job's record has changed" : messageOf(cause);
      const detail = `was interrupted in attempt ${attempt} at the occurrence of ${dateOf(at)}: ${why}`;
      this.#report('interrupted', detail, { cause, occurrences: span(at, at, 1) });
    };
    this.counts.runs += 1;
    try {
      await handler({
        scheduledFor: new Date(at),
        attempt,
        token,
        lock: { name: lock.name, token, clusterId: lock.clusterId },
        get signal() {
          hasSignal = true;
          return lock.signal;
        },
      });
      // A handler that can see the abort may have returned before it had finished.
      if (hasSignal && lock.signal.aborted) return reportLoss();
    } catch (cause) {
      if (lock.signal.aborted) return reportLoss();
      this.counts.failures += 1;
      const failure = `the occurrence of ${dateOf(at)} in attempt ${attempt}: ${messageOf(cause)}`;
      if (claim.failures < retriesMax) {
        current = { ...claim, failures: claim.failures + 1 };
        this.#report('failed', `will retry after it failed ${failure}`, {
          cause,
          occurrences: span(at, at, 1),
        });
      } else this.#skip('abandoned', `gives up after it failed ${failure}`, at, at, 1, { cause });
    } finally {
      clock.clearTimer(slow);
      stopListening();
    }
    const busyUntil = Math.floor(record.through + clock.now() - startedAt);
    // The outcome needs no lock: if the record is unchanged, no other instance has claimed the occurrence since.
    if ((await this.#write({ ...record, current, busyUntil }, stored, null)) === null) return reportLoss();
    if (current !== null)
      await sleep(
        clock,
        backoffMs({ fromMs: retryDelayMs, toMs: 64 * retryDelayMs }, claim.failures),
        lock.signal,
      );
  }

  async #read(): Promise<Stored> {
    const pin = unpinned();
    const options = { consistency: 'linearizable', signal: this.#stopped.signal } as const;
    const [, value, , revision = 0] =
      (await this.#persist(() => this.#context.connection.read(['get', this.#key], options, pin))) ?? [];
    const found = parseRecord(value);
    const record = found ?? this.#lastRecord;
    this.#lastRecord = record;
    const stored = { record, isLost: found === null && (record !== null || revision !== 0), revision, pin };
    const own = this.#job.schedule;
    if (record === null || isSameSpec(record.schedule, own.spec)) return { ...stored, schedule: own };
    if (!isSameSpec(record.schedule, this.#recordedSchedule.spec))
      this.#recordedSchedule = scheduleOf(record.schedule);
    return { ...stored, schedule: this.#recordedSchedule };
  }

  /**
   * Replaces the record if it is still as it was read. Returns its new revision, or null. It also works while the
   * coordinator is closing, so that a run that finishes then is not repeated.
   */
  async #write(record: JobRecord, { revision, pin }: Stored, lock: Lock | null): Promise<number | null> {
    const { connection } = this.#context;
    const [key, text] = [this.#key, JSON.stringify(record)];
    const conditions: Condition[] = [['modRevision', key, '=', revision]];
    if (lock !== null) conditions.push(['lock', lock.name, lock.token]);
    const command = [
      'transaction',
      conditions,
      [['put', key, text, 0, false]],
      [['get', key, `${key}\0`, 1]],
    ] as const;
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

  #skip(
    reason: JobProblem['reason'],
    detail: string,
    from: number,
    to = from,
    count = 1,
    options = {},
  ): void {
    this.counts.skips += count;
    this.#report(reason, detail, { ...options, occurrences: span(from, to, count) });
  }

  #report(
    reason: JobProblem['reason'],
    detail: string,
    options?: ConstructorParameters<typeof JobProblem>[3],
  ): void {
    const problem = new JobProblem(this.#job.name, reason, detail, options);
    const warn = (message: string): void =>
      process.emitWarning(message, { type: 'KontikiWarning', code: problem.code });
    const { onError = () => warn(problem.message) } = this.#job;
    (async () => onError(problem))().catch((error) =>
      warn(`${problem.message}; onError threw: ${messageOf(error)}`),
    );
  }
}

function hasWork({ record, schedule, isLost }: Stored, { now, isConfirmed, isDeclared }: Verdict): boolean {
  if (record === null || isLost || record.current !== null || record.waiting.length > 0) return true;
  const { through } = record;
  return now < through || schedule.after(through) <= now || isConfirmed !== record.isConfirmed || !isDeclared;
}

const dateOf = (time: number): string => new Date(time).toISOString();
const span = (from: number, to: number, count: number): JobProblem['occurrences'] => ({
  from: new Date(from),
  to: new Date(to),
  count,
});
