import { runCampaign } from '../fuzz/campaign.ts';
import { shrink } from '../fuzz/shrink.ts';
import { type WorkerPool, workerPool } from '../fuzz/worker-pool.ts';
import { certifyBuild } from './certify-build.ts';
import type { Detection } from './detection.ts';
import type { Mutant } from './mutant.ts';
import { soakBuild } from './soak-build.ts';

/** The settings of one attempt to detect a mutant (a build with one deliberate bug). */
export interface MutantRunRequest {
  readonly instrument: Mutant['instrument'];
  readonly seed: number;
  readonly timeMs: number;
  /** The time limit for shrinking the failing scenario. 0 disables shrinking. */
  readonly shrinkMs: number;
  readonly threads: number;
}

/**
 * Searches for a bug in the build that contains this module, normally a copy with one deliberate bug. Runs
 * the tool that the request names (the fuzzer, storage certification, or faults on real processes) until it
 * finds a violation or gives up.
 */
export function runMutant(request: MutantRunRequest, now: () => number): Promise<Detection> {
  switch (request.instrument) {
    case 'certify':
      return certifyBuild(request.seed, now);
    case 'processes':
      return soakBuild(request.seed, request.timeMs, now);
    default:
      return fuzzBuild(request, now);
  }
}

async function fuzzBuild(request: MutantRunRequest, now: () => number): Promise<Detection> {
  const pool = workerPool(request.threads);
  try {
    return await fuzzAndShrink(request, pool, now);
  } finally {
    await pool.close();
  }
}

async function fuzzAndShrink(
  { seed, timeMs, shrinkMs }: MutantRunRequest,
  pool: WorkerPool,
  now: () => number,
): Promise<Detection> {
  const startedAt = now();
  const { findings, runs } = await runCampaign({
    pool,
    seed,
    failFast: true,
    shouldStop: () => now() - startedAt > timeMs,
  });
  const wallMs = Math.round(now() - startedAt);
  const [first] = findings.values();
  if (first === undefined) return { runs, wallMs, checker: null, message: '', faults: null };
  const deadline = now() + shrinkMs;
  const { candidate, violation } = shrinkMs === 0 ? first : await shrink(pool, first, () => now() < deadline);
  return {
    runs: first.afterRuns,
    wallMs,
    checker: violation.checker,
    message: violation.message.split('\n')[0] ?? '',
    faults: shrinkMs === 0 ? null : candidate.document.timeline.length,
  };
}
