import { parentPort } from 'node:worker_threads';
import type { Answer } from './crew.ts';
import { type TryRequest, tryCandidate } from './try-candidate.ts';

/** The entry point of a fuzzer worker thread. Runs the scenarios that it receives, one at a time. */
parentPort?.on('message', (request: TryRequest) => {
  const answer = (message: Answer): void => parentPort?.postMessage(message);
  tryCandidate(request).then(
    (outcome) => answer({ outcome }),
    (error: unknown) => answer({ error }),
  );
});
