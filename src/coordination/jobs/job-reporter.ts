import { log, type PlainLogger, ThrottledLog, warningLogger } from '../../common/plain-logger.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Connection } from '../connection.ts';
import { JobProblem } from './job-problem.ts';
import { type Claim, OCCURRENCES_MAX, type Skip } from './job-record.ts';

interface ReportedJob {
  readonly name: string;
  readonly onError: ((problem: JobProblem) => unknown) | undefined;
}

interface ProblemCounts {
  failures: number;
  skips: number;
}

/** Counts the problems of one job, and passes them to its `onError`, or else to the logger. Without one, they are process warnings. */
export class JobReporter {
  readonly #job: ReportedJob;
  readonly #logger: PlainLogger | undefined;
  readonly #counts: ProblemCounts;
  readonly #log: ThrottledLog;

  constructor(job: ReportedJob, { logger, clock }: Connection, counts: ProblemCounts) {
    this.#job = job;
    this.#logger = logger;
    this.#counts = counts;
    this.#log = new ThrottledLog(logger ?? warningLogger('KONTIKI_JOB_PROBLEM'), clock);
  }

  skipped({ reason, from, to, count }: Skip): void {
    const number = count === OCCURRENCES_MAX ? `at least ${count}` : count;
    const which =
      count === 1
        ? `the occurrence of ${dateOf(from)}`
        : `${number} occurrences from ${dateOf(from)} to ${dateOf(to)}`;
    const why =
      reason === 'missed'
        ? 'too late to run (see the options catchUpMax and lateMaxMs)'
        : 'due during a run (overlap)';
    this.#counts.skips += count;
    this.report(reason, `skips ${which}: ${why}`, { occurrences: span(from, to, count) });
  }

  slow(claim: Claim): void {
    this.report('slow', `is still running ${describeRun(claim)}, which holds up later ones`);
  }

  interrupted(claim: Claim, cause: unknown): void {
    const why = cause === undefined ? "the job's record has changed" : messageOf(cause);
    const detail = `was interrupted in attempt ${claim.attempts} at ${describeRun(claim)}: ${why}`;
    this.report('interrupted', detail, { cause, occurrences: span(claim.scheduledFor) });
  }

  abandoned(claim: Claim, why: string): void {
    this.#counts.skips += 1;
    this.report('abandoned', `gives up ${describeRun(claim)}, which ${why}`, {
      occurrences: span(claim.scheduledFor),
    });
  }

  failed(claim: Claim, cause: unknown, isRetried: boolean): void {
    const failure = `after it failed ${describeRun(claim)} in attempt ${claim.attempts}: ${messageOf(cause)}`;
    const options = { cause, occurrences: span(claim.scheduledFor) };
    this.#counts.failures += 1;
    if (isRetried) this.report('failed', `will retry ${failure}`, options);
    else {
      this.#counts.skips += 1;
      this.report('abandoned', `gives up ${failure}`, options);
    }
  }

  /** @param failures - The failed attempts that directly precede this one. */
  succeeded(failures: number): void {
    const { name: job, onError } = this.#job;
    if (failures === 0 || this.#logger === undefined || onError !== undefined) return;
    this.#log.reset();
    log(this.#logger, 'warn', { job, failures }, `job ${JSON.stringify(job)} has succeeded again`);
  }

  report(
    reason: JobProblem['reason'],
    detail: string,
    options?: ConstructorParameters<typeof JobProblem>[3],
  ): void {
    const problem = new JobProblem(this.#job.name, reason, detail, options);
    const { onError = () => this.#warn(problem, problem.message, problem.cause) } = this.#job;
    (async () => onError(problem))().catch((error) =>
      this.#warn(problem, `${problem.message}; onError threw: ${messageOf(error)}`, error),
    );
  }

  #warn({ job, reason }: JobProblem, message: string, err: unknown): void {
    const level = reason === 'abandoned' ? 'error' : 'warn';
    this.#log.write(`${reason} ${messageOf(err)}`, level, () => [{ job, reason, err }, message]);
  }
}

export const dateOf = (time: number): string => new Date(time).toISOString();

const describeRun = ({ request, scheduledFor }: Claim): string =>
  `the ${request === undefined ? 'occurrence' : 'manual run'} of ${dateOf(scheduledFor)}`;

const span = (from: number, to = from, count = 1): JobProblem['occurrences'] => ({
  from: new Date(from),
  to: new Date(to),
  count,
});
