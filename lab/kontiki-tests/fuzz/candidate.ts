import { stringify } from 'yaml';
import { ScenarioError } from '../../model/scenario/problems.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import { BY_TIMEOUT, type ScenarioDocument, type Settings } from '../../scenarios/generators/document.ts';
import { scenarioOf } from '../../scenarios/parser/parse.ts';

/** One input of the fuzzer: a scenario and the seed to run it with. */
export interface Candidate {
  readonly document: ScenarioDocument;
  readonly seed: number;
}

/** Returns the text of the scenario's YAML file. */
export function toYaml(document: ScenarioDocument, world: 'simulated' | 'processes' = 'simulated'): string {
  const value = toFileValue(world === 'simulated' ? withFailoverWritten(document) : document);
  return stringify(value, { lineWidth: 120, aliasDuplicateObjects: false });
}

/**
 * A generated scenario has fast failover only if it has drawn `cluster.failover`, so that the fuzzer runs both ways of
 * failing over. A file has it by default, and must therefore turn it off.
 */
function withFailoverWritten(document: ScenarioDocument): ScenarioDocument {
  const { cluster } = document;
  return { ...document, cluster: { ...cluster, failover: cluster.failover ?? BY_TIMEOUT } };
}

/** Returns the value that parsing the scenario's YAML file would produce. */
function toFileValue({ duration, timeline, ...rest }: ScenarioDocument): Settings {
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
    return scenarioOf(toFileValue(withFailoverWritten(document)), 'fuzz');
  } catch (error) {
    if (error instanceof ScenarioError) return null;
    throw error;
  }
}
