import { parseForRun } from '../../../lab/parser/parse.ts';
import { ScenarioError } from '../../../lab/scenario/problems.ts';
import type { Scenario } from '../../../lab/scenario/scenario.ts';
import { type CliEnvironment, FileRefused } from '../../environment.ts';
import { shippedScenarioFile, shippedScenarioHint, shippedScenarios } from './shipped-scenarios.ts';

/**
 * Loads a scenario from a file or, if there is no such file, the built-in scenario with that name. On
 * failure, appends the error messages to `problems` and returns null.
 */
export function loadScenario(
  fileOrName: string,
  env: CliEnvironment,
  problems: string[],
  { app, command }: { readonly app?: string | undefined; readonly command?: string | undefined } = {},
): Scenario | null {
  const isForProgram = (app ?? command) !== undefined;
  try {
    return parseForRun({ text: readScenarioText(fileOrName, env), file: fileOrName, isForProgram });
  } catch (error) {
    if (!(error instanceof ScenarioError) && !(error instanceof FileRefused)) throw error;
    problems.push(...error.message.split('\n'));
    return null;
  }
}

function readScenarioText(fileOrName: string, env: CliEnvironment): string {
  try {
    return env.readText(fileOrName);
  } catch (error) {
    const name = fileOrName.trim().toLowerCase().replace(/\s+/g, '-');
    if (!(error instanceof FileRefused) || !/^[a-z\d-]+$/.test(name)) throw error;
    if (shippedScenarios().includes(name)) return env.readText(shippedScenarioFile(name));
    throw new FileRefused(`${error.message}; ${shippedScenarioHint(name)}`, { cause: error });
  }
}
