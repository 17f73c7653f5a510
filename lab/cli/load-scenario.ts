import { ScenarioError } from '../scenario/mistakes.ts';
import { parseScenario } from '../scenario/parse.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { FileRefused, type Machine } from './machine.ts';
import { shippedScenarioFile, shippedScenarioHint, shippedScenarios } from './shipped-scenarios.ts';

/**
 * Loads a scenario from a file or, if there is no such file, the built-in scenario with that name. On
 * failure, appends the error messages to `problems` and returns null.
 */
export function loadScenario(word: string, machine: Machine, mistakes: string[]): Scenario | null {
  try {
    return parseScenario({ text: textOf(word, machine), file: word });
  } catch (error) {
    if (!(error instanceof ScenarioError) && !(error instanceof FileRefused)) throw error;
    mistakes.push(...error.message.split('\n'));
    return null;
  }
}

function textOf(word: string, machine: Machine): string {
  try {
    return machine.readText(word);
  } catch (error) {
    if (!(error instanceof FileRefused) || !/^[a-z\d-]+$/i.test(word)) throw error;
    if (shippedScenarios().includes(word)) return machine.readText(shippedScenarioFile(word));
    throw new FileRefused(`${error.message}; ${shippedScenarioHint(word)}`, { cause: error });
  }
}
