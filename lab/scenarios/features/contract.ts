import type { z } from 'zod';
import type { Contradiction, PartialScenario } from '../../model/scenario/checks/partial-scenario.ts';
import type { ProcessFeature } from '../../worlds/world/processes/extension.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { SimulatedFeature } from '../../worlds/world/simulated/extension.ts';
import type { Aim } from '../generators/aims.ts';
import type { ScenarioDocument } from '../generators/document.ts';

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
  /** Changes a share of the finished scenarios. No other generator follows, so the rest of each scenario stays as it is. */
  vary?(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument;
  /** Generates the whole scenario of a run that focuses on this feature. No other generator runs. */
  generateAlone?(random: SimulatedRandom): ScenarioDocument;
  /**
   * Whether a generated scenario has the feature. The fuzzer then combines it with every other such feature, and
   * counts a pair in the runs that reach one of the `situations` of each. To get
   * the feature, it calls the generator until this returns true.
   */
  isUsed?(document: ScenarioDocument): boolean;
  /** The feature without which a scenario cannot have this one. */
  readonly needs?: string;
  /** Marks a mode of the feature that it `needs`. The fuzzer combines and counts pairs only for that feature. */
  readonly isVariant?: true;
  /** The features that a third of the scenarios with this focus get, each independently. They must not exclude each other. */
  readonly companions?: readonly string[];
  /** The features that cannot be combined with this one. It is enough that one of a pair names the other. */
  readonly excludes?: readonly string[] | 'all';
  /** The situations that the feature's code exists for. A general campaign should reach each in 1% of its runs. */
  readonly situations?: Situations;
  /** The share of a general campaign's runs, in thousandths, that focus on this feature because its situations are rare. */
  readonly focusPerMille?: number;
  /** Aims most of the scenarios that focus on this feature at its rarest situations. */
  readonly aim?: Aim;
}

/**
 * Names places in compiled files of `src` or `lab`, by the file's path in the build and the situation's name. A place is
 * text that occurs once in the file, on the first line of a statement. If that line is an `if`, or opens a function or
 * another block, the situation occurs when that branch or block is entered. Otherwise it occurs just before the
 * statement. An optional JavaScript condition, which must have no side effects, is evaluated there.
 */
export type Situations = Readonly<
  Record<string, Readonly<Record<string, string | readonly [place: string, condition: string]>>>
>;

/** The keys of `timeline` are those of a step. Each is a kind of fault. */
export type SettingsSection = 'cluster' | 'network' | 'workload' | 'timeline';
