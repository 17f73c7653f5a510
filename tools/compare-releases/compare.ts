import { type AcceptedKind, acceptedKindOf, type Case } from './accepted.ts';
import type { Build } from './build.ts';
import { describeDifference, differencesOf } from './differences.ts';
import type { Runs } from './figures.ts';
import { type Outcome, runWorkload } from './run.ts';
import type { Workload } from './workload.ts';

export interface Comparison {
  /** One line for each difference that no accepted kind includes. */
  readonly regressions: readonly string[];
  readonly accepted: ReadonlySet<AcceptedKind>;
  /** The first repetition, whose figures the regressions quote. */
  readonly runs: Runs;
}

/** An election or an estimate can be unlucky in any build, so a difference counts only if each repetition shows it. */
const REPETITIONS = 3;

/** Runs a workload on a build and on the releases, which are keyed by their names. */
export async function compare(
  workload: Workload,
  build: Build,
  releases: ReadonlyMap<string, Build>,
): Promise<Comparison> {
  const accepted = new Set<AcceptedKind>();
  const unlistedOf = (repeated: Runs): Case[] => {
    const unlisted: Case[] = [];
    for (const one of casesOf(workload, repeated)) {
      const kind = acceptedKindOf(one);
      if (kind === undefined) unlisted.push(one);
      else accepted.add(kind);
    }
    return unlisted;
  };
  const runs = await runOnAll(workload, build, releases, 0);
  let suspects = unlistedOf(runs);
  for (let repetition = 1; repetition < REPETITIONS && suspects.length > 0; repetition += 1) {
    const unlisted = unlistedOf(await runOnAll(workload, build, releases, repetition));
    suspects = suspects.filter((suspect) => unlisted.some((one) => isSameRespect(one, suspect)));
  }
  const regressions = suspects.map(({ difference, release }) => describeDifference(difference, release));
  return { regressions, accepted, runs };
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

function casesOf(workload: Workload, { ours, outcomes }: Runs): Case[] {
  return Object.entries(outcomes).flatMap(([release, theirs]) =>
    differencesOf(ours, theirs).map((difference) => ({
      workload,
      difference,
      release,
      ours,
      theirs,
      outcomes,
    })),
  );
}

function isSameRespect({ release, difference }: Case, other: Case): boolean {
  return (
    release === other.release &&
    difference.measure === other.difference.measure &&
    difference.group === other.difference.group
  );
}
