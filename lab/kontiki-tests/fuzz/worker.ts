import { workerData } from 'node:worker_threads';
import { serveRequests } from '../../support/worker-threads.ts';
import { installProbes } from './probes.ts';

// This file is the entry point of a fuzzer worker thread. The simulator is imported after the probes are installed.
if (workerData.length > 0) installProbes(workerData);
serveRequests((await import('./run-candidate.ts')).runCandidate);
