import { parentPort } from 'node:worker_threads';
import { type CandidateRequest, runCandidate } from './run-candidate.ts';
import type { WorkerResponse } from './worker-pool.ts';

/** The entry point of a fuzzer worker thread. Runs the scenarios that it receives, one at a time. */
parentPort?.on('message', (request: CandidateRequest) => {
  const respond = (message: WorkerResponse): void => parentPort?.postMessage(message);
  runCandidate(request).then(
    (outcome) => respond({ outcome }),
    (error: unknown) => respond({ error }),
  );
});
