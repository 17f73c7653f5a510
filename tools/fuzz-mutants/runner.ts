import { messageOf } from '../../cli/environment.ts';
import { RUN_LIMITS, watchdogChecker } from '../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { ThreadLimitExceeded, WorkerThreads } from '../../lab/support/worker-threads.ts';
import type { MutatedRun, runMutated } from './worker.ts';

export type RunnerAnswer = MutatedRun | { readonly checker: string; readonly message: string };

/** About ten times the cost of a run with a service. */
const CPU_MS_MAX = 40_000;

// This file is the entry point of a process that runs one scenario at a time, on a thread under a watchdog. A
// thread alone is not enough: if a mutant grows an array without end, V8 aborts the whole process.
const threads = new WorkerThreads<typeof runMutated>(new URL('./worker.js', import.meta.url), 1, {
  ...RUN_LIMITS,
  cpuMsMax: CPU_MS_MAX,
});
process.on('disconnect', () => process.exit());
process.on('message', async (job: Parameters<typeof runMutated>[0]) => {
  const answer: RunnerAnswer = await threads.run(job).catch((error: unknown) => ({
    checker: error instanceof ThreadLimitExceeded ? watchdogChecker : 'a crash',
    message: messageOf(error),
  }));
  process.send?.(answer);
});
