import type { JobProblem } from '../../../../src/coordination/index.ts';
import type { Checker, Finding } from '../../../worlds/checkers/checker.ts';

/** One call of the handler. */
export interface Attempt {
  readonly by: string;
  readonly scheduledFor: number;
  readonly token: number;
  readonly atMs: number;
  /** The true date at which the call began. */
  readonly wall: number;
  /** Null if the handler was interrupted or timed out. */
  outcome: 'finished' | 'failed' | null;
  /** Whether the instance then released the lock, without having lost it or failed to write the job's record. */
  isSettled: boolean;
}

/**
 * Checks the calls of a job's handler and its reports, without reading the job's record. No occurrence starts before its
 * true time, and each up to the last one run has finished or was reported. In the order of the tokens, no occurrence
 * follows a later one, or is repeated after it was settled as finished or has used up its retries.
 *
 * Does not check: that a skip was necessary, or that runs do not overlap, which only fencing prevents.
 */
export class JobOccurrences implements Checker {
  readonly name = 'job-occurrences';
  readonly property =
    'Every occurrence of a job finishes or is reported, never runs early, and is repeated only with a higher token (docs/reference/coordination.md).';
  readonly watches = [] as const;
  readonly attempts: Attempt[] = [];
  readonly problems: JobProblem[] = [];
  readonly #intervalMs: number;
  readonly #retriesMax: number;

  constructor({ intervalMs, retriesMax }: { readonly intervalMs: number; readonly retriesMax: number }) {
    this.#intervalMs = intervalMs;
    this.#retriesMax = retriesMax;
  }

  get hasExamined(): boolean {
    return this.attempts.length > 0;
  }

  finish(): Finding {
    const attempts = this.attempts.toSorted((a, b) => a.token - b.token);
    for (const [at, attempt] of attempts.entries()) {
      const { by, scheduledFor, token, atMs } = attempt;
      const fault = this.#check(attempt, attempts.slice(0, at));
      if (fault !== null)
        return {
          checker: this.name,
          atMs,
          message: `${by} ran the occurrence of ${dateOf(scheduledFor)} with token ${token}, ${fault}`,
        };
    }
    return null;
  }

  #check({ scheduledFor, token, wall }: Attempt, earlier: readonly Attempt[]): string | null {
    if (scheduledFor > wall) return `${Math.ceil(scheduledFor - wall)} ms early`;
    const previous = earlier.at(-1);
    if (previous === undefined) return null;
    if (previous.token === token) return `which ${previous.by} had too`;
    if (previous.scheduledFor > scheduledFor) return `after that of ${dateOf(previous.scheduledFor)}`;
    const settled = earlier.filter((other) => other.scheduledFor === scheduledFor && other.isSettled);
    if (settled.some(({ outcome }) => outcome === 'finished')) return 'although it was done';
    if (settled.length > this.#retriesMax) return `although it had failed ${settled.length} times`;
    for (let at = previous.scheduledFor; at < scheduledFor; at += this.#intervalMs) {
      const isFinished = earlier.some((other) => other.scheduledFor === at && other.outcome === 'finished');
      const isReported = this.problems.some(
        ({ reason, occurrences: some }) =>
          reason !== 'failed' &&
          reason !== 'interrupted' &&
          some !== null &&
          +some.from <= at &&
          at <= +some.to,
      );
      if (!isFinished && !isReported) return `but that of ${dateOf(at)} was neither finished nor reported`;
    }
    return null;
  }
}

const dateOf = (time: number): string => new Date(time).toISOString();
