import type { Build } from './build.ts';
import { type Difference, describeDifference, differencesOf } from './differences.ts';
import type { Runs } from './figures.ts';
import { runWorkload } from './run.ts';
import type { Workload } from './workload.ts';

export interface Comparison {
  /** One line for each difference that every repetition has shown. */
  readonly regressions: readonly string[];
  /** The first repetition, whose figures the regressions quote. */
  readonly runs: Runs;
}

/** An election or an estimate can be unlucky in any build, so a difference counts only if each repetition shows it. */
const REPETITIONS = 3;

/** Runs a workload on this build and on the previous release. */
export async function compare(workload: Workload, build: Build, previous: Build): Promise<Comparison> {
  const runOnBoth = async (repetition: number): Promise<Runs> => ({
    ours: await runWorkload(workload, [build], repetition),
    theirs: await runWorkload(workload, [previous], repetition),
  });
  const runs = await runOnBoth(0);
  let suspects = differencesOf(runs.ours, runs.theirs);
  for (let repetition = 1; repetition < REPETITIONS && suspects.length > 0; repetition += 1) {
    const { ours, theirs } = await runOnBoth(repetition);
    const repeated = differencesOf(ours, theirs);
    suspects = suspects.filter((suspect) => repeated.some((one) => isSameRespect(one, suspect)));
  }
  return { regressions: suspects.map(describeDifference), runs };
}

function isSameRespect(one: Difference, other: Difference): boolean {
  return one.measure === other.measure && one.group === other.group;
}
