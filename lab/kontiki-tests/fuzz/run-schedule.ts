import type { Feature } from '../../scenarios/features/contract.ts';
import {
  CYCLE,
  FIXED_SLOTS,
  LENT_SLOTS,
  RECENT_EVERY,
  RECENT_FEATURES,
  WITH_LEAD_IN,
  WITHOUT_OWN_SLOT,
} from '../../scenarios/features/slots.ts';
import type { ScenarioDocument } from '../../scenarios/generators/document.ts';
import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { type Candidate, readDocument } from './candidate.ts';
import { drawFocus, generateFocused } from './generate-scenario.ts';
import type { CandidateRequest } from './run-candidate.ts';
import { focusable } from './situations.ts';

export interface GeneratedRun {
  readonly candidate: Candidate;
  readonly request: CandidateRequest;
  /** The features that the scenario has, among those that a campaign can focus on. */
  readonly features: readonly Feature[];
}

const LEAD_IN_MS = 600;
const otherSlots = Array.from({ length: CYCLE }, (_, slot) => slot).filter((slot) => !FIXED_SLOTS.has(slot));
const owners = new Map(
  focusable.filter((one) => !WITHOUT_OWN_SLOT.includes(one)).map((feature, at) => [otherSlots[at], feature]),
);

/**
 * Generates the runs of a campaign, in order. A run depends only on the seed and its number, and never on results.
 *
 * Without a focus, any two cycles of consecutive runs include every feature. Each feature owns one slot of the cycle, and that
 * run focuses on it if none of the previous cycle had it. So at most `2 * CYCLE - 1` runs lie between two that have the feature.
 * Most features are drawn at random anyway, and leave their slot free. A recent feature takes a free slot
 * whenever those features have had less than their share, and an ordinary run takes it otherwise.
 */
export class RunSchedule {
  readonly #random: SimulatedRandom;
  readonly #focus: Feature | undefined;
  /** The number of the latest run that had each feature. */
  readonly #latest = new Map<Feature, number>();
  #number = 0;
  #recentRuns = 0;

  constructor(seed: number, focus: Feature | undefined) {
    this.#random = SimulatedRandom.fromSeed(seed).stream('campaign');
    this.#focus = focus;
  }

  next(): GeneratedRun {
    const random = this.#random.stream(`run ${this.#number}`);
    const due = this.#focus === undefined ? this.#dueFeature() : undefined;
    const needsLeadIn = (document: ScenarioDocument): boolean =>
      this.#focus === undefined && (due === WITH_LEAD_IN || beginsWithRollout(document));
    const run = generateRun(random, this.#focus ?? due, needsLeadIn);
    for (const feature of run.features) this.#latest.set(feature, this.#number);
    this.#number += 1;
    return run;
  }

  #dueFeature(): Feature | undefined {
    const slot = this.#number % CYCLE;
    if (FIXED_SLOTS.has(slot)) return FIXED_SLOTS.get(slot);
    const owner = owners.get(slot);
    const isDue = owner !== undefined && this.#number - (this.#latest.get(owner) ?? -1) > CYCLE;
    return isDue ? owner : (LENT_SLOTS.get(slot) ?? this.#takeRecentTurn());
  }

  #takeRecentTurn(): Feature | undefined {
    if (RECENT_EVERY * this.#recentRuns >= this.#number) return undefined;
    this.#recentRuns += 1;
    return RECENT_FEATURES[(this.#recentRuns - 1) % RECENT_FEATURES.length]?.feature;
  }
}

/** Retries until the scenario is valid. */
function generateRun(
  random: SimulatedRandom,
  required: Feature | undefined,
  needsLeadIn: (document: ScenarioDocument) => boolean,
): GeneratedRun {
  while (true) {
    const focus = required ?? drawFocus(random);
    const document = generateFocused(random, focus);
    const candidate = {
      document: needsLeadIn(document) ? withLeadIn(document) : document,
      seed: random.integer(1, 2 ** 31),
    };
    const scenario = readDocument(candidate.document);
    const features = focusable.filter((one) => one === focus || one.isUsed?.(candidate.document));
    if (scenario !== null) return { candidate, request: { scenario, seed: candidate.seed }, features };
  }
}

const beginsWithRollout = ({ timeline }: ScenarioDocument): boolean =>
  timeline.some(({ at, fault }) => at < LEAD_IN_MS && Object(fault.upgrade).do === 'deploy');

/**
 * Delays all steps equally, so that none begins during the lead-in. A rollout restarts the members, and a definition serves no
 * call before its activation. With faults soon after, such a run often acknowledges nothing, which is inconclusive.
 * A scenario stays as it is if its steps are timed against a period of the workload, or against the end of the run.
 */
function withLeadIn(document: ScenarioDocument): ScenarioDocument {
  const { duration, timeline, workload } = document;
  const delayMs = LEAD_IN_MS - Math.min(...timeline.map(({ at }) => at));
  const isTimed =
    'overload' in workload || 'quiet' in workload || timeline.some(({ at }) => at >= 1000 * duration - 2);
  if (delayMs <= 0 || isTimed) return document;
  return {
    ...document,
    duration: duration + 1,
    timeline: timeline.map((step) => ({ ...step, at: step.at + delayMs })),
  };
}
