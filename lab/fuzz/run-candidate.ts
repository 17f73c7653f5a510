import type { Violation } from '../checkers/checker.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { runScenario } from '../world/simulated/run-scenario.ts';
import { CoverageSignatures } from './coverage.ts';

/** A scenario and seed to run. Plain data, so that it can be sent to a worker thread. */
export interface CandidateRequest {
  readonly scenario: Scenario;
  readonly seed: number;
}

export interface CandidateOutcome {
  readonly signatures: readonly string[];
  /** The violation that the run found, or null if it passed. An inconclusive run counts as passed. */
  readonly violation: Violation | null;
  readonly virtualMs: number;
  /** The kind of each injected fault. */
  readonly injected: readonly string[];
}

export async function runCandidate({ scenario, seed }: CandidateRequest): Promise<CandidateOutcome> {
  const signatures = new CoverageSignatures();
  const { stackTraceLimit } = Error;
  // Disable stack traces for speed. Replicas reject thousands of client requests in a run, and the traces of
  // those errors are never read.
  Error.stackTraceLimit = 0;
  const result = await runScenario(scenario, {
    seed,
    tellsSteps: false,
    observe: (observation) => signatures.observe(observation),
  }).finally(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });
  const { violation, virtualMs, injections } = result;
  return {
    signatures: signatures.seen,
    violation: violation?.undecided === true ? null : violation,
    virtualMs,
    injected: injections.map(({ what }) => /^[^:]*/.exec(what)?.[0] ?? what),
  };
}
