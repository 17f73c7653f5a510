import { serveRequests } from '../worker-threads.ts';
import { runCandidate } from './run-candidate.ts';

// This file is the entry point of a fuzzer worker thread.
serveRequests(runCandidate);
