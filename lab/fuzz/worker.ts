import { parentPort } from 'node:worker_threads';
import type { WorkerResponse } from './crew.ts';
import { type CandidateRequest, runCandidate } from './try-candidate.ts';

/** The entry point of a fuzzer worker thread. Runs the scenarios that it receives, one at a time. */
parentPort?.on('message', (request: CandidateRequest) => {
  const respond = (message: WorkerResponse): void => parentPort?.postMessage(message);
  runCandidate(request).then(
    (outcome) => respond({ outcome }),
    (error: unknown) => respond({ error }),
  );
});
