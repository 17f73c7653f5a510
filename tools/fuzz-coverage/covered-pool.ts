import type { Profiler } from 'node:inspector';
import type { CandidateOutcome, CandidateRequest } from '../../lab/fuzz/run-candidate.ts';
import { WorkerThreads } from '../../lab/worker-threads.ts';

/** V8's block coverage of each module that ran, by the path of its source file. */
export type BlockCoverage = ReadonlyMap<string, readonly Profiler.FunctionCoverage[]>;

type Serve = (request: CandidateRequest | null) => Promise<CandidateOutcome | BlockCoverage>;

/** Runs the fuzzer's scenarios on threads that record which code of `src` runs. */
export class CoveredPool {
  readonly #threads: WorkerThreads<Serve>;
  readonly #jobs: number;

  constructor(jobs: number) {
    this.#threads = new WorkerThreads(new URL('./worker.js', import.meta.url), jobs);
    this.#jobs = jobs;
  }

  runAll(requests: readonly CandidateRequest[]): Promise<CandidateOutcome[]> {
    return Promise.all(requests.map((request) => this.#threads.run(request) as Promise<CandidateOutcome>));
  }

  /** Returns each thread's coverage since the last call. No scenario may be running. */
  takeCoverage(): Promise<BlockCoverage[]> {
    return Promise.all(
      Array.from({ length: this.#jobs }, () => this.#threads.run(null) as Promise<BlockCoverage>),
    );
  }

  close(): Promise<void> {
    return this.#threads.close();
  }
}
