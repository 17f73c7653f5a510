import { stringify } from 'yaml';
import type { ScenarioDocument, Settings } from '../generators/document.ts';
import { scenarioOf } from '../parser/parse.ts';
import { ScenarioError } from '../scenario/problems.ts';
import type { Scenario } from '../scenario/scenario.ts';

/** One input of the fuzzer: a scenario and the seed to run it with. */
export interface Candidate {
  readonly document: ScenarioDocument;
  readonly seed: number;
}

/** Returns the text of the scenario's YAML file. */
export function toYaml(document: ScenarioDocument): string {
  return stringify(toFileValue(document), { lineWidth: 120, aliasDuplicateObjects: false });
}

/** Returns the value that parsing the scenario's YAML file would produce. */
export function toFileValue({ duration, timeline, ...rest }: ScenarioDocument): Settings {
  const nonEmpty = Object.entries(rest).filter(
    ([, value]) => typeof value !== 'object' || Object.keys(value).length > 0,
  );
  return {
    ...Object.fromEntries(nonEmpty),
    duration: `${duration}s`,
    timeline: [...timeline]
      .sort((a, b) => a.at - b.at)
      .map(({ at, for: durationMs, fault }) => ({
        at: `${at}ms`,
        ...(durationMs === undefined ? {} : { for: `${durationMs}ms` }),
        ...fault,
      })),
  };
}

/**
 * Parses a generated scenario as if it came from a file. Returns null if it is invalid, since random settings
 * can contradict each other.
 */
export function readDocument(document: ScenarioDocument): Scenario | null {
  try {
    return scenarioOf(toFileValue(document), 'fuzz');
  } catch (error) {
    if (error instanceof ScenarioError) return null;
    throw error;
  }
}
