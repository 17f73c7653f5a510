import { RandomRun } from '../../lab/kontiki-tests/explore/random/random-run.ts';
import {
  type CandidateOutcome,
  type CandidateRequest,
  runCandidate,
} from '../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { serveRequests } from '../../lab/support/worker-threads.ts';
import { loadedSwitches } from './switches.ts';

/** A scenario for the simulator, or the seeds of a batch of runs of the core fuzzer. */
export type FuzzRequest = CandidateRequest | { readonly coreSeeds: readonly number[] };

export interface MutatedRun {
  readonly outcome: CandidateOutcome;
  /** The ids of the mutants that made a difference in the run, or would have made one if they had been on. */
  readonly reached: readonly string[];
}

export async function runMutated(job: {
  readonly request: FuzzRequest;
  readonly enabled: readonly string[];
}): Promise<MutatedRun> {
  for (const [id, one] of loadedSwitches())
    Object.assign(one, { isOn: job.enabled.includes(id), isReached: false });
  const outcome =
    'coreSeeds' in job.request ? fuzzCores(job.request.coreSeeds) : await runCandidate(job.request);
  return { outcome, reached: [...loadedSwitches()].filter(([, one]) => one.isReached).map(([id]) => id) };
}

function fuzzCores(seeds: readonly number[]): CandidateOutcome {
  let virtualMs = 0;
  for (const seed of seeds) {
    const { failure, cluster } = new RandomRun(seed);
    virtualMs += cluster.nowMs;
    if (failure === null) continue;
    const checker = `${failure.checker} (explore --random --seed ${seed})`;
    return { violation: { checker, message: failure.message, atMs: 0 }, virtualMs, injected: [] };
  }
  return { violation: null, virtualMs, digest: String(virtualMs), injected: [] };
}

// This file is the entry point of a worker thread.
serveRequests(runMutated);
