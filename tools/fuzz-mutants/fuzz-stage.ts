import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../lab/cli/environment.ts';
import { runCampaign } from '../../lab/fuzz/campaign.ts';
import type { CandidateOutcome, CandidateRequest, runCandidate } from '../../lab/fuzz/run-candidate.ts';
import { poolOf, RUN_LIMITS } from '../../lab/fuzz/worker-pool.ts';
import { WorkerThreads } from '../../lab/worker-threads.ts';
import type { CoveredPool } from '../fuzz-coverage/covered-pool.ts';
import { reachedOffsets } from '../fuzz-coverage/statements.ts';
import type { GeneratedMutant } from './generate.ts';

export interface Baseline {
  /**
   * The runs that execute each mutant's code, in the order of the campaign. Runs are deterministic, so the
   * others would pass with the mutant exactly as they did without it.
   */
  readonly reaching: ReadonlyMap<GeneratedMutant, readonly CandidateRequest[]>;
  /** The kinds of violation of the unmodified code. The runs that had one cannot kill a mutant. */
  readonly violations: readonly string[];
}

export interface BaselineOptions {
  /** A pool of one thread, which has not run anything yet. */
  readonly pool: Pick<CoveredPool, 'runAll' | 'takeCoverage'>;
  readonly seed: number;
  readonly runs: number;
  readonly signal: AbortSignal;
  readonly onProgress: (runs: number) => void;
}

/** Fuzzes the unmodified code, and records which runs reach which of the mutants. */
export async function fuzzBaseline(
  mutants: readonly GeneratedMutant[],
  options: BaselineOptions,
): Promise<Baseline> {
  const { pool, seed, runs, signal, onProgress } = options;
  const takeReached = async (): Promise<GeneratedMutant[]> => {
    const [coverage] = await pool.takeCoverage();
    return mutants.filter(({ path, start }) => reachedOffsets(coverage?.get(path) ?? [], [start])[0]);
  };
  // Code that runs while the modules are imported can affect every run.
  const reachedByImports = await takeReached();
  const reaching = new Map<GeneratedMutant, CandidateRequest[]>(mutants.map((mutant) => [mutant, []]));
  const runAll = async (requests: readonly CandidateRequest[]): Promise<CandidateOutcome[]> => {
    const outcomes: CandidateOutcome[] = [];
    for (const request of requests) {
      if (signal.aborted) break;
      outcomes.push(...(await pool.runAll([request])));
      const reached = new Set([...reachedByImports, ...(await takeReached())]);
      if (outcomes.at(-1)?.violation === null) for (const one of reached) reaching.get(one)?.push(request);
    }
    return outcomes;
  };
  const { findings } = await runCampaign({
    pool: { runAll },
    seed,
    runsMax: runs,
    shouldStop: () => signal.aborted,
    onRound: (progress) => onProgress(progress.runs),
  });
  return { reaching, violations: [...findings.keys()] };
}

/**
 * Runs scenarios on the mutated build in `folder` until one fails. Returns a description of that failure, or
 * null if all passed or the signal was aborted.
 */
export async function killByFuzzing(
  folder: string,
  requests: readonly CandidateRequest[],
  jobs: number,
  signal: AbortSignal,
): Promise<string | null> {
  const script = pathToFileURL(join(folder, 'dist/lab/fuzz/worker.js'));
  const pool = poolOf(new WorkerThreads<typeof runCandidate>(script, jobs, RUN_LIMITS), jobs, signal);
  try {
    const outcomes = await pool.runAll(requests, ({ violation }) => violation !== null);
    const at = outcomes.findIndex(({ violation }) => violation !== null);
    return at < 0
      ? null
      : `${outcomes[at]?.violation?.checker}, in run ${at + 1} of the ${requests.length} that reach it`;
  } catch (error) {
    // The same runs passed without the mutant, and `kontiki fuzz` would fail on this error too.
    return `a crash of the run: ${messageOf(error).split('\n')[0]}`;
  } finally {
    await pool.close();
  }
}
