import { parseScenario } from '../../../lab/parser/parse.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { shippedScenarioFile, shippedScenarios } from './shipped-scenarios.ts';

/** `kontiki list`: prints the name and description of each built-in scenario. */
export function listCommand(_args: unknown, env: CliEnvironment): ExitCode {
  const names = shippedScenarios();
  const width = Math.max(...names.map((name) => name.length));
  for (const name of names) {
    const file = shippedScenarioFile(name);
    const { description } = parseScenario({ text: env.readText(file), file });
    env.print(`${name.padEnd(width)}  ${description.trim()}\n`);
  }
  return exitCode.ok;
}
