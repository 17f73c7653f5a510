import type { JobProblem, JobRun } from '../../../../src/coordination/index.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import type { Running } from '../../../worlds/world/simulated/service/instance.ts';
import { type Attempt, JobOccurrences } from '../jobs/job-occurrences.ts';

const JOB = { intervalMs: 1000, retriesMax: 1 };

/** A job that every instance of the service schedules. */
export class JobWorkload implements Checker {
  readonly #occurrences = new JobOccurrences(JOB);
  readonly name = 'service-jobs';
  readonly property = this.#occurrences.property;
  readonly watches = [] as const;
  readonly #wall: () => number;

  /** @param wall - Returns the latest date at which an occurrence may have become due. */
  constructor(wall: () => number) {
    this.#wall = wall;
  }

  /** A job rightly repeats occurrences after most clocks have been set back. */
  get hasExamined(): boolean {
    const { attempts, problems } = this.#occurrences;
    return attempts.length > 0 && !problems.some(({ message }) => message.includes('goes back'));
  }

  finish(): string | null {
    const finding = this.hasExamined ? this.#occurrences.finish() : null;
    return typeof finding === 'string' ? finding : (finding?.message ?? null);
  }

  hasFinishedSince(atMs: number): boolean {
    return this.#occurrences.attempts.some(
      (attempt) => attempt.outcome === 'finished' && attempt.atMs >= atMs,
    );
  }

  schedule({ service, threads: { app } }: Running): void {
    let previous: Attempt | null = null;
    const handler = async ({ scheduledFor, token, lock }: JobRun): Promise<void> => {
      // An instance that goes on without having reported an interruption has recorded its previous outcome.
      if (previous !== null) previous.isSettled = true;
      const times = {
        scheduledFor: scheduledFor.getTime(),
        atMs: app.simulation.nowUs / 1000,
        wall: this.#wall(),
      };
      const attempt: Attempt = { ...times, by: service.id, token, outcome: 'failed', isSettled: false };
      previous = attempt;
      this.#occurrences.attempts.push(attempt);
      await sleep(app.clock, app.random.integer(0, 400));
      if (app.random.chance(100)) throw new Error('the handler fails on purpose');
      await service.kv.put('latest', attempt.scheduledFor, { ifLock: lock }).catch((error) => {
        // The workload of `heap` fills the store, which then runs jobs but refuses puts (docs/reference/memory.md).
        if (error.reason !== 'store-full') throw error;
      });
      attempt.outcome = 'finished';
    };
    const onError = (problem: JobProblem): void => {
      if (problem.reason === 'interrupted') previous = null;
      this.#occurrences.problems.push(problem);
    };
    service.jobs.schedule('job', JOB.intervalMs, handler, {
      retriesMax: JOB.retriesMax,
      retryDelayMs: 50,
      onError,
    });
  }
}
