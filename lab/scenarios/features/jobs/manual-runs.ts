import type { JobOutcome, JobStatus } from '../../../../src/coordination/index.ts';
import type { Checker, Finding } from '../../../worlds/checkers/checker.ts';
import type { Attempt } from './job-occurrences.ts';

/** One call of `jobs.run`. */
export interface RunRequest {
  readonly by: string;
  readonly atMs: number;
  /** Null unless the call has resolved. */
  outcome: JobOutcome | null;
  /** The result of `jobs.status` after that, unless it has failed. */
  statuses?: readonly JobStatus[] | undefined;
}

/**
 * Checks the manual runs of a job against the calls that asked for them. There are no more runs than requests, and none
 * is repeated once it is done. A call resolves with a run that began after it, and reports a success only if that finished.
 *
 * Does not check that calls resolve: the workload does not end until one from after the faults has.
 */
export class ManualRuns implements Checker {
  readonly name = 'job-manual-runs';
  readonly property =
    'A job runs by hand only when asked, and the caller gets the outcome of a run that began after its call (docs/reference/coordination.md).';
  readonly watches = [] as const;
  readonly attempts: Attempt[] = [];
  readonly requests: RunRequest[] = [];

  get hasExamined(): boolean {
    return this.attempts.length > 0;
  }

  finish(): Finding {
    const faults = [
      ...this.attempts.map((attempt) => ({ ...attempt, fault: this.#checkAttempt(attempt) })),
      ...this.requests.map((request) => ({ ...request, fault: this.#checkRequest(request) })),
    ];
    const first = faults.find(({ fault }) => fault !== null);
    return first === undefined
      ? null
      : { checker: this.name, atMs: first.atMs, message: `${first.by} ${first.fault}` };
  }

  #checkAttempt({ scheduledFor, token, atMs }: Attempt): string | null {
    const runs = new Set(this.attempts.filter((one) => one.atMs <= atMs).map((one) => one.scheduledFor));
    const asked = this.requests.filter((request) => request.atMs <= atMs).length;
    if (runs.size > asked) return `began manual run number ${runs.size} after only ${asked} requests`;
    const isDone = this.#attemptsAt(scheduledFor).some(
      (one) => one.token < token && one.isSettled && one.outcome === 'finished',
    );
    return isDone
      ? `repeated the manual run of ${new Date(scheduledFor).toISOString()}, although it was done`
      : null;
  }

  #checkRequest({ atMs, outcome, statuses }: RunRequest): string | null {
    if (outcome === null) return null;
    const attempts = this.#attemptsAt(+outcome.scheduledFor);
    const answer = `was told that the manual run of ${outcome.scheduledFor.toISOString()} ${outcome.result}`;
    if (attempts.some((one) => one.atMs < atMs)) return `${answer}, but that run began before the request`;
    if (outcome.result === 'succeeded' && !attempts.some((one) => one.outcome === 'finished'))
      return `${answer}, but no attempt finished`;
    if (statuses?.length === 0) return `${answer}, but the status then listed no job`;
    return null;
  }

  #attemptsAt(scheduledFor: number): Attempt[] {
    return this.attempts.filter((one) => one.scheduledFor === scheduledFor);
  }
}
