import type { Violation } from '../checkers/checker.ts';
import { SimulatedRandom } from '../world/simulated/engine/random.ts';
import { bucketOf } from './bucket.ts';
import { type Candidate, readDocument } from './candidate.ts';
import { pick } from './families.ts';
import { generateScenario } from './generate-scenario.ts';
import { mutate } from './mutate.ts';
import type { CandidateOutcome, CandidateRequest } from './run-candidate.ts';
import type { WorkerPool } from './worker-pool.ts';

export interface CampaignOptions {
  readonly pool: Pick<WorkerPool, 'runAll'>;
  readonly seed: number;
  /**
   * Whether to also mutate earlier scenarios that reached new cluster states, instead of only generating
   * scenarios from scratch. Default: true.
   */
  readonly guided?: boolean;
  /** The maximum number of runs. Default: no limit. */
  readonly runsMax?: number;
  /** Whether to stop at the first violation. Default: false. */
  readonly failFast?: boolean;
  /** Called before and after runs. Once it returns true, the runs in progress finish and fuzzing ends. */
  readonly shouldStop: (progress: Progress) => boolean;
  readonly onRound?: (progress: Progress) => void;
}

/** The statistics of a fuzzing campaign so far. */
export interface Progress {
  readonly runs: number;
  readonly virtualMs: number;
  readonly signatures: number;
  /** The number of injected faults, by kind. */
  readonly injected: ReadonlyMap<string, number>;
  /**
   * The violations found, one per distinct kind. The key comes from `bucketOf`: the checker's name and the
   * message with names and numbers masked.
   */
  readonly findings: ReadonlyMap<string, Finding>;
}

/** One distinct kind of violation, with the smallest scenario that has shown it. */
export interface Finding {
  readonly candidate: Candidate;
  readonly violation: Violation;
  /** The number of runs that the fuzzer had made when it first found this kind of violation. */
  readonly afterRuns: number;
  readonly times: number;
}

/**
 * The number of runs in one batch (round). All scenarios of a batch are generated before any of their results
 * guides further mutation, so that a seed gives the same scenarios on any number of cores.
 */
const RUNS_PER_ROUND = 16;
/**
 * The share of fuzzer runs, in thousandths, that use a mutation of an earlier scenario. The rest use
 * scenarios generated from scratch. These are the majority, because mutations resemble their few ancestors,
 * and may all miss a bug that one fresh scenario in a hundred finds.
 */
const MUTATED_PER_MILLE = 300;
/**
 * The maximum size of the corpus: the scenarios that reached new cluster states and are kept for mutation.
 * The oldest are dropped first, since they have already been mutated.
 */
const CORPUS_MAX = 200;

/** Fuzzes the cluster with random scenarios until `runsMax` is reached or `shouldStop` returns true. */
export async function runCampaign(options: CampaignOptions): Promise<Progress> {
  const { pool, guided = true, runsMax = Number.POSITIVE_INFINITY, shouldStop, onRound } = options;
  const random = SimulatedRandom.fromSeed(options.seed).stream('campaign');
  const signatures = new Set<string>();
  const injected = new Map<string, number>();
  const findings = new Map<string, Finding>();
  const corpus: Candidate[] = [];
  const progress = { runs: 0, virtualMs: 0, signatures: 0, injected, findings };
  const endsCampaign = ({ violation }: CandidateOutcome): boolean =>
    options.failFast === true && violation !== null;
  let hasFailed = false;
  while (progress.runs < runsMax && !hasFailed && !shouldStop(progress)) {
    const round = Array.from({ length: Math.min(RUNS_PER_ROUND, runsMax - progress.runs) }, (_, at) =>
      generateRun(random.stream(`run ${progress.runs + at}`), guided ? corpus : []),
    );
    const outcomes = await pool.runAll(
      round.map(({ request }) => request),
      (outcome) => endsCampaign(outcome) || shouldStop(progress),
    );
    for (const [at, outcome] of outcomes.entries()) {
      const candidate = round[at]?.candidate;
      if (candidate === undefined) continue;
      progress.runs += 1;
      progress.virtualMs += outcome.virtualMs;
      for (const kind of outcome.injected) injected.set(kind, (injected.get(kind) ?? 0) + 1);
      if (addsCoverage(outcome, signatures)) corpus.push(candidate);
      if (outcome.violation !== null) recordFinding(findings, candidate, outcome.violation, progress.runs);
      // How many later runs have finished depends on the number of threads, which must not affect the result.
      hasFailed = endsCampaign(outcome);
      if (hasFailed) break;
    }
    corpus.splice(0, corpus.length - CORPUS_MAX);
    progress.signatures = signatures.size;
    onRound?.(progress);
  }
  return progress;
}

interface GeneratedRun {
  readonly candidate: Candidate;
  readonly request: CandidateRequest;
}

/** Returns a mutation of a corpus entry, or a new random scenario. Retries until the scenario is valid. */
function generateRun(random: SimulatedRandom, corpus: readonly Candidate[]): GeneratedRun {
  while (true) {
    const isMutated = corpus.length > 0 && random.chance(MUTATED_PER_MILLE);
    const candidate = isMutated
      ? mutate(random, pick(random, corpus), pick(random, corpus).document)
      : { document: generateScenario(random), seed: random.integer(1, 2 ** 31) };
    const scenario = readDocument(candidate.document);
    if (scenario !== null) return { candidate, request: { scenario, seed: candidate.seed } };
  }
}

function addsCoverage({ signatures }: CandidateOutcome, known: Set<string>): boolean {
  const before = known.size;
  for (const signature of signatures) known.add(signature);
  return known.size > before;
}

function recordFinding(
  findings: Map<string, Finding>,
  candidate: Candidate,
  violation: Violation,
  afterRuns: number,
): void {
  const bucket = bucketOf(violation);
  const known = findings.get(bucket);
  if (known === undefined) findings.set(bucket, { candidate, violation, afterRuns, times: 1 });
  else {
    const smallest = sizeOf(candidate) < sizeOf(known.candidate) ? { candidate, violation } : {};
    findings.set(bucket, { ...known, ...smallest, times: known.times + 1 });
  }
}

/** Orders failing scenarios: the one with the lower value is easier to understand. */
export const sizeOf = ({ document }: Candidate): number => document.timeline.length * 100 + document.duration;
