import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { serveRequests } from '../../../lab/support/worker-threads.ts';
import { measuring } from './comparing/measured-run.ts';

/** Runs one scenario in a worker thread of `kontiki run --jobs`. This file is the thread's entry point. */
export const runInThread = (
  { scenario, seed }: { readonly scenario: Scenario; readonly seed: number },
  onProgress: (progress: { readonly virtualMs: number; readonly operations: number }) => void,
) => measuring(runScenario)(scenario, { seed, onProgress });

serveRequests(runInThread);
