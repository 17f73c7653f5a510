import { ScenarioError } from '../../../lab/model/scenario/problems.ts';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { parseForRun } from '../../../lab/scenarios/parser/parse.ts';
import { type Override, parseVariants } from '../../../lab/scenarios/parser/variants.ts';
import { printable } from '../../../src/platform/printable.ts';
import { type CliEnvironment, FileRefused } from '../../environment.ts';
import { shippedScenarioFile, shippedScenarioHint, shippedScenarios } from './shipped-scenarios.ts';

/**
 * Loads a scenario from a file or, if there is no such file, the built-in scenario with that name. Returns it once, or once
 * for each variant. On failure, appends the error messages to `problems` and returns none.
 */
export function loadScenarios(
  fileOrName: string,
  variants: readonly (readonly Override[])[] | null,
  env: CliEnvironment,
  problems: string[],
  { app, command }: { readonly app?: string | undefined; readonly command?: string | undefined } = {},
): Scenario[] {
  const isForProgram = (app ?? command) !== undefined;
  try {
    const source = { text: readScenarioText(fileOrName, env), file: fileOrName, isForProgram };
    return variants === null ? [parseForRun(source)] : parseVariants(source, variants, problems);
  } catch (error) {
    if (!(error instanceof ScenarioError) && !(error instanceof FileRefused)) throw error;
    problems.push(...(error instanceof FileRefused ? [printable(error.message)] : error.message.split('\n')));
    return [];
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
