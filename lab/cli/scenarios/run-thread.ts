import { parentPort } from 'node:worker_threads';
import type { Scenario } from '../../scenario/scenario.ts';
import { runScenario } from '../../world/simulated/run-scenario.ts';
import type { ThreadMessage } from './run-threads.ts';

/** The worker thread for `kontiki run --jobs`. It runs the scenarios that it receives, one at a time. */
parentPort?.on('message', ({ scenario, seed }: { scenario: Scenario; seed: number }) => {
  const post = (message: ThreadMessage): void => parentPort?.postMessage(message);
  runScenario(scenario, { seed, onProgress: (progress) => post({ progress }) }).then(
    (result) => post({ result }),
    (error: unknown) => post({ error }),
  );
});
