import { type CandidateOutcome, type CandidateRequest, runCandidate } from '../../lab/fuzz/run-candidate.ts';
import { serveRequests } from '../../lab/worker-threads.ts';
import { loadedSwitches } from './switches.ts';

export interface MutatedRun {
  readonly outcome: CandidateOutcome;
  /** The ids of the mutants that made a difference in the run, or would have made one if they had been on. */
  readonly reached: readonly string[];
}

export async function runMutated(job: {
  readonly request: CandidateRequest;
  readonly enabled: readonly string[];
}): Promise<MutatedRun> {
  for (const [id, one] of loadedSwitches())
    Object.assign(one, { isOn: job.enabled.includes(id), isReached: false });
  const outcome = await runCandidate(job.request);
  return { outcome, reached: [...loadedSwitches()].filter(([, one]) => one.isReached).map(([id]) => id) };
}

// This file is the entry point of a worker thread.
serveRequests(runMutated);
