import type { z } from 'zod';
import type { ScenarioDocument } from '../generators/document.ts';
import type { Contradiction, PartialScenario } from '../scenario/checks/partial-scenario.ts';
import type { ProcessFeature } from '../world/processes/extension.ts';
import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { SimulatedFeature } from '../world/simulated/extension.ts';

/**
 * Something that scenarios can exercise in addition to the key-value workload and the standard faults. Every part but
 * the name is optional. `SimulatedFeature` and `ProcessFeature` have the parts that run a scenario.
 */
export interface Feature extends SimulatedFeature, ProcessFeature {
  /** Identifies the feature. It also names the random stream of its generators. */
  readonly name: string;
  /** The schemas of the keys that the feature adds to each section of a scenario file. */
  readonly settings?: {
    readonly [Section in SettingsSection]?: Readonly<Record<string, z.ZodType>>;
  } & {
    /** The key before which the schema and the reference list these keys. Default: they come last. */
    readonly listedBefore?: string;
  };
  /** Finds the settings and steps that conflict with the feature, or that need it. */
  findConflicts?(scenario: PartialScenario): Contradiction[];
  /** Adds the feature to a share of the fuzzer's scenarios. The result is then restricted to the fault model. */
  generate?(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument;
  /** Like `generate`, but gets the scenario after that restriction, and so must not add faults. */
  generateLast?(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument;
}

/** The keys of `timeline` are those of a step. Each is a kind of fault. */
export type SettingsSection = 'cluster' | 'network' | 'workload' | 'timeline';
