import type { Violation } from '../checkers/checker.ts';
import { SimulatedRandom } from '../world/simulated/random.ts';
import { bucketOf } from './bucket.ts';
import type { Candidate } from './candidate.ts';
import type { Crew } from './crew.ts';
import { drawDocument } from './draw-document.ts';
import { pick } from './families.ts';
import { mutate } from './mutate.ts';
import { readDocument } from './read-document.ts';
import type { TryOutcome, TryRequest } from './try-candidate.ts';

export interface CampaignOptions {
  readonly crew: Crew;
  readonly seed: number;
  /** Whether to mutate scenarios that reached new coverage, as well as generating new ones. Default: true. */
  readonly guided?: boolean;
  /** The maximum number of runs. Default: no limit. */
  readonly runsMax?: number;
  /** Called before each round. The campaign ends when it returns true. */
  readonly isOver: (so: Progress) => boolean;
  readonly onRound?: (so: Progress) => void;
}

/** The statistics of a fuzzing campaign so far. */
export interface Progress {
  readonly runs: number;
  readonly virtualMs: number;
  readonly pictures: number;
  /** The number of injected faults, by kind. */
  readonly struck: ReadonlyMap<string, number>;
  /** The violations found, keyed by `bucketOf`. */
  readonly found: ReadonlyMap<string, FoundByChance>;
}

/** One distinct kind of violation, with the smallest scenario that has shown it. */
export interface FoundByChance {
  readonly candidate: Candidate;
  readonly violation: Violation;
  /** The number of runs up to its first occurrence. */
  readonly afterRuns: number;
  readonly times: number;
}

/**
 * The number of runs in a round. All runs of a round are generated before any of their results is used, so
 * that a seed gives the same campaign on any number of cores.
 */
const ROUND = 16;
/**
 * The share of runs that mutate a corpus entry. Most runs are generated from scratch, because the mutations
 * of a few scenarios may all miss a bug that one fresh run in a hundred finds.
 */
const MUTANTS_PER_MILLE = 300;
/**
 * The size of the corpus. It keeps the latest scenarios that added coverage, since older ones have already
 * been mutated.
 */
const KEPT_MAX = 200;

/** Fuzzes the cluster with random scenarios until `runsMax` is reached or `shouldStop` returns true. */
export async function runCampaign(options: CampaignOptions): Promise<Progress> {
  const { crew, guided = true, runsMax = Number.POSITIVE_INFINITY, isOver, onRound } = options;
  const random = SimulatedRandom.fromSeed(options.seed).stream('campaign');
  const pictures = new Set<string>();
  const struck = new Map<string, number>();
  const found = new Map<string, FoundByChance>();
  const kept: Candidate[] = [];
  const so = { runs: 0, virtualMs: 0, pictures: 0, struck, found };
  while (so.runs < runsMax && !isOver(so)) {
    const round = Array.from({ length: Math.min(ROUND, runsMax - so.runs) }, (_, at) =>
      draw(random.stream(`run ${so.runs + at}`), guided ? kept : []),
    );
    const outcomes = await crew.tryAll(round.map(({ request }) => request));
    for (const [at, outcome] of outcomes.entries()) {
      const candidate = round[at]?.candidate;
      if (candidate === undefined) continue;
      so.runs += 1;
      so.virtualMs += outcome.virtualMs;
      for (const kind of outcome.struck) struck.set(kind, (struck.get(kind) ?? 0) + 1);
      if (bringsNew(outcome, pictures)) kept.push(candidate);
      if (outcome.violation !== null) note(found, candidate, outcome.violation, so.runs);
    }
    kept.splice(0, kept.length - KEPT_MAX);
    so.pictures = pictures.size;
    onRound?.(so);
  }
  return so;
}

interface Drawn {
  readonly candidate: Candidate;
  readonly request: TryRequest;
}

/** Returns a mutation of a corpus entry, or a new random scenario. Retries until the scenario is valid. */
function draw(random: SimulatedRandom, kept: readonly Candidate[]): Drawn {
  while (true) {
    const isMutant = kept.length > 0 && random.chance(MUTANTS_PER_MILLE);
    const candidate = isMutant
      ? mutate(random, pick(random, kept), pick(random, kept).document)
      : { document: drawDocument(random), seed: random.integer(1, 2 ** 31) };
    const scenario = readDocument(candidate.document);
    if (scenario !== null) return { candidate, request: { scenario, seed: candidate.seed } };
  }
}

function bringsNew({ pictures }: TryOutcome, known: Set<string>): boolean {
  const before = known.size;
  for (const picture of pictures) known.add(picture);
  return known.size > before;
}

function note(
  found: Map<string, FoundByChance>,
  candidate: Candidate,
  violation: Violation,
  afterRuns: number,
): void {
  const bucket = bucketOf(violation);
  const known = found.get(bucket);
  if (known === undefined) found.set(bucket, { candidate, violation, afterRuns, times: 1 });
  else {
    const smallest = sizeOf(candidate) < sizeOf(known.candidate) ? { candidate, violation } : {};
    found.set(bucket, { ...known, ...smallest, times: known.times + 1 });
  }
}

const sizeOf = ({ document }: Candidate): number => document.timeline.length * 100 + document.duration;
