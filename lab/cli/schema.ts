import { scenarioJsonSchema } from '../scenario/json-schema.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Machine } from './machine.ts';
import { scenarioReference } from './scenario-reference.ts';

/** `kontiki schema`: prints the scenario format, as JSON Schema or as a Markdown reference. */
export function schemaCommand({ markdown }: { markdown?: true }, machine: Machine): ExitCode {
  machine.print(markdown ? scenarioReference() : scenarioJsonSchema());
  return exitCode.ok;
}
