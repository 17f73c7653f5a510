import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { workerData } from 'node:worker_threads';
import { insertionsOf, installProbes, type Probe } from '../../lab/kontiki-tests/fuzz/probes.ts';
import type { CandidateOutcome, CandidateRequest } from '../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { serveRequests } from '../../lab/support/worker-threads.ts';
import type { BlockCoverage } from './covered-pool.ts';

// This file is the entry point of a fuzzer thread that records V8's block coverage. V8 counts blocks only in
// code that it compiles after coverage has started, so the simulator is imported late.
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
const probes: readonly Probe[] = workerData;
installProbes(probes);
const { runCandidate } = await import('../../lab/kontiki-tests/fuzz/run-candidate.ts');
const build = new URL('../../', import.meta.url).href;

/** Runs a scenario. For null, returns the coverage since the last null. */
export async function serve(request: CandidateRequest | null): Promise<CandidateOutcome | BlockCoverage> {
  if (request !== null) return runCandidate(request);
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return new Map(
    result
      .filter(({ url }) => url.startsWith(`${build}src/`))
      .map(({ url, functions }) => [
        url.slice(build.length).replace(/\.js$/, '.ts'),
        withoutProbes(url, functions),
      ]),
  );
}

/** Converts the offsets in a module with probes to those in its file. */
function withoutProbes(url: string, functions: Profiler.FunctionCoverage[]): Profiler.FunctionCoverage[] {
  const inserted = insertionsOf(
    readFileSync(new URL(url), 'utf8'),
    probes.filter(({ file }) => url === build + file),
  );
  const inFile = (loaded: number): number =>
    inserted.reduce(
      (at, { offset, text }) => (at > offset ? Math.max(offset, at - text.length) : at),
      loaded,
    );
  for (const range of functions.flatMap(({ ranges }) => ranges))
    Object.assign(range, { startOffset: inFile(range.startOffset), endOffset: inFile(range.endOffset) });
  return functions;
}

serveRequests(serve);
