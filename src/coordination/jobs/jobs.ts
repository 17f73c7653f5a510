import { Buffer } from 'node:buffer';
import type { ReadOptions, RequestOptions } from '../../index.ts';
import {
  checkedText,
  checkOptions,
  checkWait,
  invalid,
  READ_OPTIONS,
  REQUEST_OPTIONS,
} from '../arguments.ts';
import type { JobHandler } from './job-handler.ts';
import type { JobProblem } from './job-problem.ts';
import { OCCURRENCES_MAX } from './job-record.ts';
import { type JobContext, type JobCounts, JobRunner } from './job-runner.ts';
import { type JobOutcome, type JobStatus, readStatuses } from './job-status.ts';
import { readSchedule } from './schedule-spelling.ts';

export interface JobOptions {
  /** The IANA time zone of a cron expression. Default: `UTC`, whatever the machine's zone. */
  readonly timeZone?: string | undefined;
  /** How many occurrences may wait for their run, up to 1,000. Older ones are skipped. Default: 1. */
  readonly catchUpMax?: number | undefined;
  /** Skips an occurrence that would start later than this, which is at least 1,000. Default: no limit. */
  readonly lateMaxMs?: number | undefined;
  /** Whether an occurrence that becomes due during a run waits for its end, or is skipped. Default: `wait`. */
  readonly overlap?: 'wait' | 'skip' | undefined;
  /**
   * Fails an attempt that has run for this long, and aborts its signal. If the handler has still not returned after the
   * coordinator's `ttlMs`, the job releases its lock and goes on without it. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** How often an occurrence is repeated after its handler has thrown or timed out. Default: 2. */
  readonly retriesMax?: number | undefined;
  /** The delay before the first retry. It doubles with each further one, up to 64 times. Default: 1,000. */
  readonly retryDelayMs?: number | undefined;
  /** Receives failures and skips on the instance that notices them. Default: the `logger`, or else a process warning. */
  readonly onError?: ((problem: JobProblem) => unknown) | undefined;
}

/** A job that this coordinator has scheduled. Disposing of it stops it. */
export interface Job extends AsyncDisposable {
  readonly name: string;
  readonly counts: Readonly<JobCounts>;
  /** Stops the job on this instance only. Aborts a running handler's signal, and waits up to `ttlMs` for it to return. */
  stop(): Promise<void>;
}

const NAME_BYTES_MAX = 64;

/** Scheduled jobs. Each occurrence runs on one of the instances that have scheduled the job. */
export class Jobs {
  readonly #context: JobContext;
  readonly #jobs = new Map<string, Job>();

  constructor(context: JobContext) {
    this.#context = context;
  }

  /**
   * Runs `handler` for each occurrence, until the job is stopped or the coordinator is closed. An occurrence is done
   * when the handler returns. After a crash it runs again with a higher token, so the handler must be safe to repeat.
   *
   * @param schedule - A cron expression of five fields, or of six with seconds first. Or an interval in milliseconds,
   * whose occurrences are its multiples since 1970.
   * @throws InvalidOptions
   */
  schedule(name: string, schedule: string | number, handler: JobHandler, options: JobOptions = {}): Job {
    this.#context.connection.refuseWhenClosed();
    if (checkedText('name', name) === '' || Buffer.byteLength(name) > NAME_BYTES_MAX)
      invalid(`name: expected 1 to ${NAME_BYTES_MAX} bytes`);
    if (this.#jobs.has(name))
      invalid(`name: the job ${JSON.stringify(name)} is already scheduled: stop it first`);
    if (typeof schedule !== 'string' && typeof schedule !== 'number')
      invalid("schedule: expected a cron expression such as '0 3 * * *' or a number of milliseconds");
    if (typeof handler !== 'function') invalid('expected a handler as the third argument');
    checkOptions(options, [
      'timeZone',
      'catchUpMax',
      'lateMaxMs',
      'overlap',
      'timeoutMs',
      'retriesMax',
      'retryDelayMs',
      'onError',
    ]);
    const { timeZone, overlap = 'wait', onError } = options;
    const read = readSchedule(
      schedule,
      timeZone === undefined ? undefined : checkedText('timeZone', timeZone),
    );
    if (overlap !== 'wait' && overlap !== 'skip') invalid("overlap: expected 'wait' or 'skip'");
    if (onError !== undefined && typeof onError !== 'function') invalid('onError: expected a function');
    const integer = (option: keyof JobOptions, fallback: number, min: number, max = 2 ** 40): number => {
      const value = (options[option] ?? fallback) as number;
      if (Number.isInteger(value) && value >= min && value <= max) return value;
      return invalid(`${option}: expected an integer from ${min} to ${max}`);
    };
    const runner = new JobRunner(this.#context, {
      name,
      schedule: read,
      handler,
      catchUpMax: integer('catchUpMax', 1, 1, OCCURRENCES_MAX),
      lateMaxMs: integer('lateMaxMs', 2 ** 40, 1000),
      overlap,
      timeoutMs: options.timeoutMs === undefined ? undefined : integer('timeoutMs', 0, 1),
      retriesMax: integer('retriesMax', 2, 0, 1000),
      retryDelayMs: integer('retryDelayMs', 1000, 0),
      onError,
    });
    const ended = runner.run();
    let stopping: Promise<void> | undefined;
    // The wait is bounded, because the caller may be the handler itself.
    const stop = (): Promise<void> => {
      stopping ??= new Promise((resolve) => {
        const { connection, ttlMs } = this.#context;
        const timer = connection.clock.setTimer(ttlMs, resolve);
        ended.then(resolve).then(() => connection.clock.clearTimer(timer));
        this.#jobs.delete(name);
        this.#context.runners.delete(name);
        runner.stop();
      });
      return stopping;
    };
    const job = { name, counts: runner.counts, stop, [Symbol.asyncDispose]: stop };
    this.#jobs.set(name, job);
    this.#context.runners.set(name, runner);
    return job;
  }

  /** Returns the jobs that were scheduled on this coordinator, except those whose `stop` was called. */
  list(): Job[] {
    return [...this.#jobs.values()];
  }

  /** Resolves with the last outcome and the next run of every job in the cluster, in the order of their names. */
  async status(options: ReadOptions = {}): Promise<JobStatus[]> {
    checkOptions(options, READ_OPTIONS);
    return readStatuses(this.#context, options);
  }

  /**
   * Runs a job now, on one of the instances that have scheduled it, and resolves with the outcome of the last attempt,
   * even if that failed. The run waits for one that is in progress, and replaces no occurrence. Requests that wait
   * together share a run. `timeoutMs` and `signal` end only the wait, which by default has no limit.
   *
   * @throws CoordinationRefused with the reason `invalid` if no running instance has scheduled the job.
   */
  async run(name: string, options: RequestOptions = {}): Promise<JobOutcome> {
    const { connection, requests, locks } = this.#context;
    checkOptions(options, REQUEST_OPTIONS);
    checkWait(options);
    connection.refuseWhenClosed();
    return requests.run(checkedText('name', name), locks, options);
  }
}
