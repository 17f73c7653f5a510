import type * as fc from 'fast-check';
import type { Scenario } from '../scenario/scenario.ts';
import type { Step } from '../under-faults/cluster/clients.ts';
import { generateFaults } from '../under-faults/cluster/generate-faults.ts';
import { defaultScenario, generateSteps, tolerableFaults } from '../under-faults/cluster/search-clusters.ts';
import type { Arbitraries } from '../under-faults/draws.ts';
import type { Subject } from '../under-faults/instance/subject.ts';
import { proposable } from '../under-faults/proposable-commands.ts';
import { SimulatedRandom } from '../world/simulated/engine/random.ts';
import { type AnyOptions, timedFaultsOf } from './options.ts';

const DURATION_MS = 10_000;

/** Returns the arbitraries of the load, for options that have `commands`. */
export function loadOf(subject: Subject, options: AnyOptions): Arbitraries {
  const { commands, queries = null } = options as unknown as {
    readonly commands: fc.Arbitrary<unknown>;
    readonly queries?: fc.Arbitrary<unknown>;
  };
  return { subject, commands: proposable(commands, subject.codec), queries };
}

/** Generates the cluster of one run, and the load and the faults that run beside its script. */
export function generateBackground(
  subject: Subject,
  options: AnyOptions,
  seed: number,
): { readonly scenario: Scenario; readonly steps: readonly Step[] } {
  const { replicas = 3 } = options;
  const random = SimulatedRandom.fromSeed(seed).stream('background');
  const scenario = options.scenario ?? {
    ...defaultScenario(replicas, seed),
    durationMs: DURATION_MS,
    timeline: generateFaults(
      random.stream('faults'),
      tolerableFaults({ families: timedFaultsOf(options), replicas }),
      DURATION_MS,
      false,
    ),
  };
  return {
    // A script may keep a membership change from completing for as long as it likes.
    scenario: { ...scenario, expect: { ...scenario.expect, membershipWithinMs: Number.POSITIVE_INFINITY } },
    steps: options.commands === undefined ? [] : generateSteps(loadOf(subject, options), seed, random),
  };
}
