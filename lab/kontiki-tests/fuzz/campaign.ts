import type { Feature } from '../../scenarios/features/contract.ts';
import type { Violation } from '../../worlds/checkers/checker.ts';
import { bucketOf } from './bucket.ts';
import type { Candidate } from './candidate.ts';
import type { CandidateOutcome } from './run-candidate.ts';
import { RunSchedule } from './run-schedule.ts';
import { focusable, pairsIn, situationsOf } from './situations.ts';
import type { WorkerPool } from './worker-pool.ts';

export interface CampaignOptions {
  readonly pool: Pick<WorkerPool, 'runAll'>;
  readonly seed: number;
  /** The feature that every scenario uses. Such scenarios are small and short. Default: a general campaign. */
  readonly focus?: Feature | undefined;
  /** The maximum number of runs. Default: no limit. */
  readonly runsMax?: number;
  /** Whether the pool has the probes, without which no situation is counted. Default: true. */
  readonly hasProbes?: boolean;
  /** Whether to stop at the first violation. Default: false. */
  readonly failFast?: boolean;
  /** Called before and after runs. Once it returns true, the runs in progress finish and fuzzing ends. */
  readonly shouldStop: (progress: Progress) => boolean;
  readonly onRound?: (progress: Progress) => void;
}

/** The statistics of a fuzzing campaign so far. */
export interface Progress {
  readonly runs: number;
  /** How many of the runs neither passed nor failed. */
  readonly inconclusive: number;
  readonly virtualMs: number;
  /** The number of injected faults, by kind. */
  readonly injected: ReadonlyMap<string, number>;
  /** The number of faults in the scenarios, and how many of them found no trigger or no target. */
  readonly planned: number;
  readonly missed: number;
  /** The number of runs that reached each situation. Empty without probes. */
  readonly situations: ReadonlyMap<string, number>;
  /** The features that a campaign can focus on, and that no run has had yet. Empty if this one has a focus. */
  readonly featuresWithoutRun: ReadonlySet<string>;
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

/** The number of runs in one batch (round). Progress is reported after each. */
const RUNS_PER_ROUND = 16;

/**
 * Fuzzes the cluster with random scenarios until `runsMax` is reached or `shouldStop` returns true. A scenario
 * depends only on the seed and the number of its run, never on earlier results (docs/internals/decisions/0025).
 */
export async function runCampaign(options: CampaignOptions): Promise<Progress> {
  const { pool, focus, hasProbes = true, runsMax = Number.POSITIVE_INFINITY, shouldStop, onRound } = options;
  const schedule = new RunSchedule(options.seed, focus);
  const recognizable = focusable.filter(({ isUsed }) => hasProbes || isUsed !== undefined);
  const featuresWithoutRun = new Set((focus === undefined ? recognizable : []).map(({ name }) => name));
  const injected = new Map<string, number>();
  const findings = new Map<string, Finding>();
  const situations = new Map((hasProbes ? situationsOf(focus) : []).map((name) => [name, 0]));
  const progress = {
    runs: 0,
    inconclusive: 0,
    virtualMs: 0,
    injected,
    planned: 0,
    missed: 0,
    situations,
    featuresWithoutRun,
    findings,
  };
  const endsCampaign = ({ violation }: CandidateOutcome): boolean =>
    options.failFast === true && violation !== null;
  let hasFailed = false;
  while (progress.runs < runsMax && !hasFailed && !shouldStop(progress)) {
    const round = Array.from({ length: Math.min(RUNS_PER_ROUND, runsMax - progress.runs) }, () =>
      schedule.next(),
    );
    const outcomes = await pool.runAll(
      round.map(({ request }) => request),
      (outcome) => endsCampaign(outcome) || shouldStop(progress),
    );
    for (const [at, outcome] of outcomes.entries()) {
      const { candidate, request, features = [] } = round[at] ?? {};
      if (candidate === undefined || request === undefined) continue;
      progress.runs += 1;
      if (outcome.isInconclusive === true) progress.inconclusive += 1;
      progress.virtualMs += outcome.virtualMs;
      for (const kind of outcome.injected) injected.set(kind, (injected.get(kind) ?? 0) + 1);
      progress.planned += request.scenario.timeline.length;
      progress.missed += outcome.missed ?? 0;
      const reached = outcome.situations ?? [];
      for (const name of namesIn(features, reached)) featuresWithoutRun.delete(name);
      for (const name of [...reached, ...pairsIn(candidate.document, reached)]) {
        const times = situations.get(name);
        if (times !== undefined) situations.set(name, times + 1);
      }
      if (outcome.violation !== null) recordFinding(findings, candidate, outcome.violation, progress.runs);
      // How many later runs have finished depends on the number of threads, which must not affect the result.
      hasFailed = endsCampaign(outcome);
      if (hasFailed) break;
    }
    onRound?.(progress);
  }
  return progress;
}

/** Returns the names of a run's features. Some, such as `raft`, have no setting, so only their situations show them. */
function namesIn(features: readonly Feature[], reached: readonly string[]): string[] {
  const acted = focusable.filter(
    ({ name, isUsed }) => !isUsed && reached.some((one) => one.startsWith(`${name}: `)),
  );
  return [...features, ...acted].map(({ name }) => name);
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
