import type { Scenario } from '../../model/scenario/scenario.ts';
import type { ScenarioDocument, StepDocument } from '../../scenarios/generators/document.ts';
import { restrictToFaultModel } from '../../scenarios/generators/fault-model.ts';
import type { Violation } from '../../worlds/checkers/checker.ts';
import { bucketOf } from './bucket.ts';
import { type Candidate, readDocument } from './candidate.ts';
import type { CandidateOutcome } from './run-candidate.ts';
import { simplifications } from './simplifications.ts';
import type { WorkerPool } from './worker-pool.ts';

export interface Shrunk {
  readonly candidate: Candidate;
  readonly violation: Violation;
  /** The number of scenario runs that it took to shrink (minimize) the failing scenario. */
  readonly runs: number;
}

/**
 * The number of extra seeds with which a smaller scenario is tried, once shrinking with the original seed
 * makes no more progress. Removing a fault changes the later random choices, so a smaller scenario may fail
 * only with a different seed.
 */
const OTHER_SEEDS = 8;

/**
 * Shrinks a failing scenario while it still shows the same kind of violation. Removes faults first, then
 * reduces replicas, clients and duration, and resets settings to their defaults. Stops when nothing more can
 * be removed or time runs out.
 */
export async function shrink(
  pool: WorkerPool,
  failure: Omit<Shrunk, 'runs'>,
  isTimeLeft: () => boolean,
): Promise<Shrunk> {
  const attempts = new Attempts(pool, failure, isTimeLeft);
  for (const otherSeeds of [0, OTHER_SEEDS]) {
    attempts.otherSeeds = otherSeeds;
    let before: Candidate;
    do {
      before = attempts.smallest.candidate;
      await dropFaultsAfterViolation(attempts);
      await dropFaults(attempts);
      await simplify(attempts);
    } while (attempts.smallest.candidate !== before);
  }
  return { ...attempts.smallest, runs: attempts.runs };
}

/** The state of the shrinker: the smallest failing scenario so far, and the attempts that did not fail. */
class Attempts {
  smallest: Omit<Shrunk, 'runs'>;
  runs = 0;
  otherSeeds = 0;
  readonly #pool: WorkerPool;
  readonly #isTimeLeft: () => boolean;
  readonly #bucket: string;
  readonly #passed = new Set<string>();

  constructor(pool: WorkerPool, failure: Omit<Shrunk, 'runs'>, isTimeLeft: () => boolean) {
    this.#pool = pool;
    this.#isTimeLeft = isTimeLeft;
    this.#bucket = bucketOf(failure.violation);
    this.smallest = failure;
  }

  /**
   * Runs a smaller scenario and returns whether it shows the same kind of violation as the scenario being
   * shrunk. If so, stores it as the smallest failing scenario so far.
   */
  async fails(smaller: ScenarioDocument): Promise<boolean> {
    const document = restrictToFaultModel(smaller);
    const scenario = readDocument(document);
    if (scenario === null) return false;
    const { seed } = this.smallest.candidate;
    const others = Array.from({ length: this.otherSeeds }, (_, at) => at + 1);
    // Try the seed of the smallest failing scenario first, because the smaller scenario usually fails with it
    // too.
    return (
      (await this.#failsWith(document, scenario, [seed])) ||
      (await this.#failsWith(document, scenario, others))
    );
  }

  async #failsWith(
    document: ScenarioDocument,
    scenario: Scenario,
    seeds: readonly number[],
  ): Promise<boolean> {
    const key = JSON.stringify(document);
    const untried = seeds.filter((seed) => !this.#passed.has(`${seed} ${key}`));
    if (untried.length === 0 || !this.#isTimeLeft()) return false;
    const isSameFailure = ({ violation }: CandidateOutcome): boolean =>
      violation !== null && bucketOf(violation) === this.#bucket;
    const requests = untried.map((seed) => ({ scenario, seed }));
    // Stop at the first seed that reproduces the failure, and ignore the outcomes of later seeds. How many of
    // those were run depends on the number of worker threads, which must not affect the shrunk scenario.
    const outcomes = await this.#pool.runAll(requests, (one) => isSameFailure(one) || !this.#isTimeLeft());
    for (const [at, outcome] of outcomes.entries()) {
      const { violation } = outcome;
      const seed = untried[at];
      if (seed === undefined) continue;
      this.runs += 1;
      if (violation !== null && isSameFailure(outcome)) {
        this.smallest = { candidate: { document, seed }, violation };
        return true;
      }
      this.#passed.add(`${seed} ${key}`);
    }
    return false;
  }
}

/**
 * Removes from the failing scenario the faults that start after its violation occurred. They cannot have
 * caused the violation, and the remaining shrink attempts run faster without them.
 */
async function dropFaultsAfterViolation(attempts: Attempts): Promise<void> {
  const { candidate, violation } = attempts.smallest;
  const { document } = candidate;
  const timeline = document.timeline.filter(({ at }) => at <= violation.atMs);
  if (timeline.length < document.timeline.length) await attempts.fails({ ...document, timeline });
}

/**
 * Shrinks the failing scenario by removing groups of faults for as long as it still fails: halves, then
 * quarters, and finally one fault at a time.
 */
async function dropFaults(attempts: Attempts): Promise<void> {
  const all = attempts.smallest.candidate.document.timeline.length;
  for (let size = Math.ceil(all / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    let at = 0;
    while (at < attempts.smallest.candidate.document.timeline.length) {
      const { document } = attempts.smallest.candidate;
      const timeline: readonly StepDocument[] = document.timeline.toSpliced(at, size);
      if (!(await attempts.fails({ ...document, timeline }))) at += size;
    }
  }
}

/**
 * Tries simpler variants of the failing scenario until none of them still fails. Starts over from the first
 * variant after each success, because a bigger simplification that did not work earlier may work now.
 */
async function simplify(attempts: Attempts): Promise<void> {
  let didShrink = true;
  while (didShrink) {
    didShrink = false;
    for (const document of simplifications(attempts.smallest.candidate.document)) {
      didShrink = await attempts.fails(document);
      if (didShrink) break;
    }
  }
}
