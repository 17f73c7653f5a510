import type { Build } from './build.ts';
import { type Difference, describeDifference, differencesOf } from './differences.ts';
import type { Runs } from './figures.ts';
import { type Outcome, runWorkload } from './run.ts';
import type { Workload } from './workload.ts';

export interface Comparison {
  /** One line for each difference that every repetition has shown. */
  readonly regressions: readonly string[];
  /** The first repetition, whose figures the regressions quote. */
  readonly runs: Runs;
}

/** A difference from one release. */
interface Case {
  readonly difference: Difference;
  readonly release: string;
}

/** An election or an estimate can be unlucky in any build, so a difference counts only if each repetition shows it. */
const REPETITIONS = 3;

/** Runs a workload on a build and on the releases, which are keyed by their names. */
export async function compare(
  workload: Workload,
  build: Build,
  releases: ReadonlyMap<string, Build>,
): Promise<Comparison> {
  const runs = await runOnAll(workload, build, releases, 0);
  let suspects = casesOf(runs);
  for (let repetition = 1; repetition < REPETITIONS && suspects.length > 0; repetition += 1) {
    const repeated = casesOf(await runOnAll(workload, build, releases, repetition));
    suspects = suspects.filter((suspect) => repeated.some((one) => isSameRespect(one, suspect)));
  }
  const regressions = suspects.map(({ difference, release }) => describeDifference(difference, release));
  return { regressions, runs };
}

async function runOnAll(
  workload: Workload,
  build: Build,
  releases: ReadonlyMap<string, Build>,
  repetition: number,
): Promise<Runs> {
  const ours = await runWorkload(workload, [build], repetition);
  const outcomes: Record<string, Outcome> = {};
  for (const [name, release] of releases) outcomes[name] = await runWorkload(workload, [release], repetition);
  return { ours, outcomes };
}

function casesOf({ ours, outcomes }: Runs): Case[] {
  return Object.entries(outcomes).flatMap(([release, theirs]) =>
    differencesOf(ours, theirs).map((difference) => ({ difference, release })),
  );
}

function isSameRespect({ release, difference }: Case, other: Case): boolean {
  return (
    release === other.release &&
    difference.measure === other.difference.measure &&
    difference.group === other.difference.group
  );
}
