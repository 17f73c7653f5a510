import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { findUnsupported, type SubjectKind } from '../../../lab/worlds/world/subjects/limits.ts';
import { table } from '../../../src/tooling/table.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { shippedScenarioFile, shippedScenarios } from './shipped-scenarios.ts';

const SUBJECT_OPTIONS: readonly (readonly [option: string, subject: SubjectKind])[] = [
  ['--app', 'application'],
  ['--machine', 'state machine'],
  ['--command', 'command'],
];

/** `kontiki list`: prints the name of each built-in scenario, the subjects that it takes, and its description. */
export function listCommand(_args: unknown, env: CliEnvironment): ExitCode {
  const rows = shippedScenarios().map((name) => {
    const file = shippedScenarioFile(name);
    const scenario = parseScenario({ text: env.readText(file), file });
    const subjects = SUBJECT_OPTIONS.map(([option, subject]) =>
      findUnsupported(scenario, subject).length === 0 ? option : ' '.repeat(option.length),
    );
    return [name, subjects.join(' '), scenario.description.trim()];
  });
  env.print(`${table(rows).join('\n')}\n`);
  return exitCode.ok;
}
