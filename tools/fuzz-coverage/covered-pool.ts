import type { Profiler } from 'node:inspector';
import type { CandidateOutcome, CandidateRequest } from '../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { probes } from '../../lab/kontiki-tests/fuzz/situations.ts';
import { poolOf, RUN_LIMITS, type WorkerPool } from '../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { WorkerThreads } from '../../lab/support/worker-threads.ts';

/** V8's block coverage of each module that ran, by the path of its source file. */
export type BlockCoverage = ReadonlyMap<string, readonly Profiler.FunctionCoverage[]>;

export interface CoveredPool extends WorkerPool {
  /** Returns each thread's coverage since the last call. No scenario may be running. */
  takeCoverage(): Promise<BlockCoverage[]>;
}

type Serve = (request: CandidateRequest | null) => Promise<CandidateOutcome | BlockCoverage>;

/** Runs the fuzzer's scenarios on threads that record which code of `src` runs. */
export function coveredPool(jobs: number): CoveredPool {
  const threads = new WorkerThreads<Serve>(new URL('./worker.js', import.meta.url), jobs, {
    ...RUN_LIMITS,
    workerData: probes,
  });
  const run = (request: CandidateRequest) => threads.run(request) as Promise<CandidateOutcome>;
  return {
    ...poolOf({ run, close: () => threads.close() }, jobs),
    takeCoverage: () =>
      Promise.all(Array.from({ length: jobs }, () => threads.run(null) as Promise<BlockCoverage>)),
  };
}
