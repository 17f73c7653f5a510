import { scenarioJsonSchema } from '../../scenario/json-schema.ts';
import type { CliEnvironment } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { scenarioReference } from './scenario-reference.ts';

/** `kontiki schema`: prints the scenario format, as JSON Schema or as a Markdown reference. */
export function schemaCommand({ markdown }: { markdown?: true }, env: CliEnvironment): ExitCode {
  env.print(markdown ? scenarioReference() : scenarioJsonSchema());
  return exitCode.ok;
}
