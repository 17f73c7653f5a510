import type { Violation } from '../checkers/checker.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { runScenario } from '../world/simulated/run-scenario.ts';
import { Pictures } from './pictures.ts';

/** A scenario and seed to run. Plain data, so that it can be sent to a worker thread. */
export interface TryRequest {
  readonly scenario: Scenario;
  readonly seed: number;
}

export interface TryOutcome {
  readonly pictures: readonly string[];
  /** Null if the run passed. An inconclusive run counts as passed. */
  readonly violation: Violation | null;
  readonly virtualMs: number;
  /** The kind of each injected fault. */
  readonly struck: readonly string[];
}

export async function tryCandidate({ scenario, seed }: TryRequest): Promise<TryOutcome> {
  const pictures = new Pictures();
  const { stackTraceLimit } = Error;
  // Skip stack traces for speed. A run refuses thousands of requests, and their traces are never read.
  Error.stackTraceLimit = 0;
  const result = await runScenario(scenario, {
    seed,
    tellsSteps: false,
    observe: (observation) => pictures.observe(observation),
  }).finally(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });
  const { violation, virtualMs, injections } = result;
  return {
    pictures: pictures.seen,
    violation: violation?.undecided === true ? null : violation,
    virtualMs,
    struck: injections.map(({ what }) => /^[^:]*/.exec(what)?.[0] ?? what),
  };
}
