// The search that all testing functions share. Each supplies how to draw, run and simplify a case, as for fast-check's runner.
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { Budget } from './budget.ts';
import { showProgress } from './progress.ts';

export interface Property<Case, Run> {
  /** Resolves with the run of a case, which has failed unless `signatureOf` returns null. */
  run(one: Case): Promise<Run>;
  /** Returns a text that is equal for two runs that fail in the same way, or null for a run that has passed. */
  signatureOf(run: Run): string | null;
}

export interface Searched<Case, Run> extends Property<Case, Run> {
  /** Yields the cases. It is resumed only after `onPassed`, so it can go by the runs so far, and by the budget. */
  draw(): Iterable<Case>;
  onPassed?(run: Run): void;
  /** The share of a full round that the runs have covered, if the search has rounds. */
  coverage?(): number | null;
}

/** Yields simpler cases. For each, it gets the run if that has failed in the same way, or else null. */
export type Attempts<Case, Run, Result = void> = Generator<Case, Result, Run | null>;

export interface Shrinkable<Case, Run> extends Property<Case, Run> {
  simplify(failed: Run): Attempts<Case, Run>;
  /** Charges a run to the budget. Default: it counts as one unit of work. */
  charge?(run: Run): void;
}

export interface Shrunk<Run> {
  readonly smallest: Run;
  /** Bit n is set if attempt n has failed too. The order of the attempts depends on nothing else, so a replay can repeat them. */
  readonly failedAttempts: bigint;
}

/** Returns the first run that fails, or null if all pass. */
export async function findFailure<Case, Run>(property: Searched<Case, Run>): Promise<Run | null> {
  let passed = 0;
  for (const one of property.draw()) {
    const run = await property.run(one);
    if (property.signatureOf(run) !== null) return run;
    property.onPassed?.(run);
    passed += 1;
    showProgress(() => {
      const coverage = property.coverage?.() ?? null;
      const share = coverage === null ? '' : `, ${Math.floor(100 * coverage)}% of a full round`;
      return `${formatCounted(passed, 'run')} passed${share}`;
    });
  }
  return null;
}

/** Returns the simplest run that fails as `failed` does, as far as the budget reaches. */
export async function shrink<Case, Run>(
  property: Shrinkable<Case, Run>,
  failed: Run,
  budget: Budget,
): Promise<Shrunk<Run>> {
  const signature = property.signatureOf(failed);
  const attempts = property.simplify(failed);
  let [smallest, failedAttempts] = [failed, 0n];
  let next = attempts.next();
  for (let attempt = 0n; !next.done && budget.mayShrink(); attempt += 1n) {
    showProgress(() => `found a failure, and is shrinking it (attempt ${attempt + 1n})`);
    const run = await property.run(next.value);
    if (property.charge === undefined) budget.spend(1);
    else property.charge(run);
    const hasFailed = property.signatureOf(run) === signature;
    if (hasFailed) [smallest, failedAttempts] = [run, failedAttempts | (1n << attempt)];
    next = attempts.next(hasFailed ? run : null);
  }
  return { smallest, failedAttempts };
}

/** Up to this many faults, each is tried alone. Most failures need only one. */
const ALONE_MAX = 8;

/**
 * Yields subsets of the faults of a failed run: none, each one alone, and then all but a half, a quarter and so on.
 *
 * @param faultsOf - Returns the faults that have begun in a run, in their order.
 */
export function* fewerFaults<Fault, Run>(
  failed: Run,
  faultsOf: (run: Run) => readonly Fault[],
): Attempts<readonly Fault[], Run> {
  const faults = faultsOf(failed);
  if (faults.length === 0 || (yield []) !== null || faults.length === 1) return;
  if (faults.length > ALONE_MAX) return yield* withoutParts(faults, faultsOf, 1);
  // A run can end soon after the cause of its failure, so the last faults are the first suspects.
  for (const fault of faults.toReversed()) if ((yield [fault]) !== null) return;
  yield* withoutParts(faults, faultsOf, 2);
}

/** @param fewest - Smaller subsets are known to pass. */
function* withoutParts<Fault, Run>(
  all: readonly Fault[],
  faultsOf: (run: Run) => readonly Fault[],
  fewest: number,
): Attempts<readonly Fault[], Run> {
  let faults = all;
  for (let size = faults.length; size > 1;) {
    size = Math.ceil(size / 2);
    for (let at = 0; at < faults.length;) {
      const rest = faults.toSpliced(at, size);
      const run = rest.length < fewest ? null : yield rest;
      if (run === null) at += size;
      else faults = faultsOf(run);
    }
  }
}
