import { scenarioOf } from '../scenario/parse.ts';
import { ScenarioError } from '../scenario/problems.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { type ScenarioDocument, toFileValue } from './candidate.ts';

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
