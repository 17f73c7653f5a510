import type { Scenario } from '../../model/scenario/scenario.ts';
import { runScenario } from '../../scenarios/runner/run-scenario.ts';
import type { Violation } from '../../worlds/checkers/checker.ts';
import { takeSituations } from './probes.ts';

/** A scenario and seed to run. Plain data, so that it can be sent to a worker thread. */
export interface CandidateRequest {
  readonly scenario: Scenario;
  readonly seed: number;
}

export interface CandidateOutcome {
  /** The violation that the run found, or null if it passed or was inconclusive. */
  readonly violation: Violation | null;
  /** Whether the run neither passed nor failed, for example because all its faults missed or it served no client. */
  readonly isInconclusive?: boolean;
  readonly virtualMs: number;
  /** A hash of all events of the run. It is missing if the run was terminated. */
  readonly digest?: string;
  /** The kind of each injected fault. */
  readonly injected: readonly string[];
  /** The number of planned faults that found no trigger or no target, or had no effect. */
  readonly missed?: number;
  /** The situations that the probes recorded. */
  readonly situations?: readonly string[];
}

/**
 * The step budget: the number of simulator events after which a run counts as a livelock, unless its scenario
 * sets `events-at-most`. A typical run has a few thousand events, and the budget must stay far above the largest.
 */
export const EVENTS_PER_RUN_MAX = 500_000;

export async function runCandidate({ scenario, seed }: CandidateRequest): Promise<CandidateOutcome> {
  const { stackTraceLimit } = Error;
  // Disable stack traces for speed. Replicas reject thousands of client requests in a run, and the traces of
  // those errors are never read.
  Error.stackTraceLimit = 0;
  const expect = { eventsAtMost: EVENTS_PER_RUN_MAX, ...scenario.expect };
  // With `onMissedFault`, a fault that misses does not make the run undecided.
  const options = { seed, tellsSteps: false, onMissedFault: () => {} };
  const result = await runScenario({ ...scenario, expect }, options).finally(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });
  const { violation, virtualMs, injections, withoutEffect = [] } = result;
  // Each step of the parsed timeline is one fault. A violation ends the run before the later steps are due.
  const missedSteps =
    result.verdict === 'violated' ? withoutEffect.length : scenario.timeline.length - injections.length;
  const isInconclusive =
    violation === null
      ? missedSteps > 0 && missedSteps === scenario.timeline.length
      : violation.undecided === true;
  return {
    violation: isInconclusive ? null : violation,
    isInconclusive,
    virtualMs,
    digest: result.digest,
    injected: injections.map(({ what }) => /^[^:]*/.exec(what)?.[0] ?? what),
    missed: missedSteps,
    situations: takeSituations(),
  };
}
