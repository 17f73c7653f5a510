import { runCampaign } from '../fuzz/campaign.ts';
import { shrink } from '../fuzz/shrink.ts';
import { inlinePool, ThreadPool, type WorkerPool } from '../fuzz/worker-pool.ts';
import type { Mutant } from './animal.ts';
import type { Catch } from './catch.ts';
import { certifyBuild } from './certify-build.ts';
import { soakBuild } from './soak-build.ts';

/** What a hunt is told. */
export interface HuntRequest {
  readonly instrument: Mutant['instrument'];
  readonly seed: number;
  readonly timeMs: number;
  readonly guided: boolean;
  /** 0: it is left as it was found. */
  readonly shrinkMs: number;
  readonly threads: number;
}

/** Searches whatever is built beside this file until something is found. */
export function hunt(request: HuntRequest, now: () => number): Promise<Catch> {
  switch (request.instrument) {
    case 'certify':
      return certifyBuild(request.seed, now);
    case 'processes':
      return soakBuild(request.seed, request.timeMs, now);
    default:
      return fuzzBuild(request, now);
  }
}

async function fuzzBuild(request: HuntRequest, now: () => number): Promise<Catch> {
  const crew = request.threads === 1 ? inlinePool : new ThreadPool(request.threads);
  try {
    return await searchAndShrink(request, crew, now);
  } finally {
    await crew.close();
  }
}

async function searchAndShrink(
  { seed, timeMs, guided, shrinkMs }: HuntRequest,
  crew: WorkerPool,
  now: () => number,
): Promise<Catch> {
  const beganAt = now();
  const { findings, runs } = await runCampaign({
    // Once something is found, the rest of the round is of no interest any more.
    pool: {
      close: () => crew.close(),
      runAll: (requests) => crew.runAll(requests, ({ violation }) => violation !== null),
    },
    seed,
    guided,
    shouldStop: ({ findings: soFar }) => soFar.size > 0 || now() - beganAt > timeMs,
  });
  const wallMs = Math.round(now() - beganAt);
  const [first] = [...findings.values()].sort((a, b) => a.afterRuns - b.afterRuns);
  if (first === undefined) return { runs, wallMs, checker: null, message: '', faults: null };
  const until = now() + shrinkMs;
  const { candidate, violation } = shrinkMs === 0 ? first : await shrink(crew, first, () => now() < until);
  return {
    runs: first.afterRuns,
    wallMs,
    checker: violation.checker,
    message: violation.message.split('\n')[0] ?? '',
    faults: shrinkMs === 0 ? null : candidate.document.timeline.length,
  };
}
