import { parseScenario } from '../../../lab/parser/parse.ts';
import { findUnsupported, type SubjectKind } from '../../../lab/world/subjects/limits.ts';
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
  const names = shippedScenarios();
  const width = Math.max(...names.map((name) => name.length));
  for (const name of names) {
    const file = shippedScenarioFile(name);
    const scenario = parseScenario({ text: env.readText(file), file });
    const subjects = SUBJECT_OPTIONS.map(([option, subject]) =>
      findUnsupported(scenario, subject).length === 0 ? option : ' '.repeat(option.length),
    );
    env.print(`${name.padEnd(width)}  ${subjects.join(' ')}  ${scenario.description.trim()}\n`);
  }
  return exitCode.ok;
}
