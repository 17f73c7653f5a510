import { KontikiError } from '../../common/errors.ts';
import { keepNames } from '../../platform/copies.ts';

/** Reports that a job did not run as scheduled. It is passed to `onError`, or else logged. */
export class JobProblem extends KontikiError {
  readonly code = 'KONTIKI_JOB_PROBLEM';
  readonly outcomeKnown = true;
  readonly job: string;
  /** See docs/reference/coordination.md for the meaning of each reason. */
  readonly reason:
    | 'failed'
    | 'interrupted'
    | 'abandoned'
    | 'missed'
    | 'overlapped'
    | 'slow'
    | 'clock'
    | 'record-lost'
    | 'refused';
  /** The first and the last occurrence concerned, and their number, which is counted up to 1,000. */
  readonly occurrences: { readonly from: Date; readonly to: Date; readonly count: number } | null;

  /** @param detail - Continues the message after the job's name. */
  constructor(
    job: string,
    reason: JobProblem['reason'],
    detail: string,
    { occurrences = null, ...options }: Partial<Pick<JobProblem, 'occurrences' | 'cause'>> = {},
  ) {
    super(`job ${JSON.stringify(job)} ${detail}`, options);
    this.job = job;
    this.reason = reason;
    this.occurrences = occurrences;
  }
}
keepNames({ JobProblem });
