import type * as fc from 'fast-check';
import type { Scenario, TimelineStep } from '../../model/scenario/scenario.ts';
import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { Step } from '../under-faults/cluster/clients.ts';
import { generateFaults } from '../under-faults/cluster/generate-faults.ts';
import { defaultScenario, generateSteps, tolerableFaults } from '../under-faults/cluster/search-clusters.ts';
import type { Arbitraries } from '../under-faults/draws.ts';
import type { Subject } from '../under-faults/instance/subject.ts';
import { proposable } from '../under-faults/proposable-commands.ts';
import { type AnyOptions, FAULTS_BESIDE_WORKERS, timedFaultsOf } from './options.ts';

const DURATION_MS = 10_000;
/** The faults of the nodes beside workers last less than the timeout of a call in all, so that the script's clients get through. */
const BESIDE_WORKERS_MS = 6_000;
/** The members that keep the workers' keys and locks have formed their cluster by then. */
const BESIDE_WORKERS_FROM_MS = 3_000;

/** Returns the arbitraries of the load, for options that have `commands`. */
export function loadOf(subject: Subject, options: AnyOptions): Arbitraries {
  const { commands, queries = null } = options as unknown as {
    readonly commands: fc.Arbitrary<unknown>;
    readonly queries?: fc.Arbitrary<unknown>;
  };
  return { subject, commands: proposable(commands, subject.codec), queries };
}

/**
 * Generates the cluster of one run, and the load and the faults that run beside its script.
 *
 * @param workersMs - The time for which the workers are active, if the run aims faults at them.
 */
export function generateBackground(
  subject: Subject,
  options: AnyOptions,
  seed: number,
  workersMs: number | null,
): { readonly scenario: Scenario; readonly steps: readonly Step[] } {
  const { replicas = 3 } = options;
  const random = SimulatedRandom.fromSeed(seed).stream('background');
  const scenario = options.scenario ?? {
    ...defaultScenario(replicas, seed),
    durationMs: DURATION_MS,
    timeline: drawTimeline(random.stream('faults'), options, workersMs),
  };
  return {
    // A script may keep a membership change from completing for as long as it likes.
    scenario: { ...scenario, expect: { ...scenario.expect, membershipWithinMs: Number.POSITIVE_INFINITY } },
    steps: options.commands === undefined ? [] : generateSteps(loadOf(subject, options), seed, random),
  };
}

function drawTimeline(
  random: SimulatedRandom,
  options: AnyOptions,
  workersMs: number | null,
): TimelineStep[] {
  const { replicas = 3, faults } = options;
  const families = tolerableFaults({ families: timedFaultsOf(options), replicas });
  if (workersMs === null) return generateFaults(random, families, DURATION_MS, false);
  // Faults of the nodes can hide a bug of the workers, because no lease expires without a quorum.
  if (faults === undefined && random.chance(500)) return [];
  const fromMs = BESIDE_WORKERS_FROM_MS + random.integer(0, Math.max(1, Math.round(workersMs) - DURATION_MS));
  return generateFaults(
    random,
    faults === undefined ? FAULTS_BESIDE_WORKERS : families,
    BESIDE_WORKERS_MS,
    false,
  ).map((step) => ({ ...step, atMs: fromMs + step.atMs }));
}
