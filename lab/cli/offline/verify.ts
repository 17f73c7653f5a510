import { type Inspection, inspectDirectory } from '../../../src/storage/offline/inspection.ts';
import type { ArgumentsOf } from '../command.ts';
import type { CliEnvironment } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import type { verify } from './commands.ts';
import { formatVerification } from './inspection-report.ts';
import { type ReadResult, readOnlyCommand } from './read-only-command.ts';

/** `kontiki verify`: checks every byte in the data directories of stopped replicas. */
export async function verifyCommand(
  args: ArgumentsOf<typeof verify>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { directories, json } = args;
  return readOnlyCommand(directories, env, {
    read: (directory, options) => inspectDirectory(directory, { ...options, decode: true }),
    onResult: (read) => {
      if (read.refused === null && !json) env.print(formatVerification(read.value));
    },
    onFinished: (results) => {
      if (json) env.print(`${JSON.stringify({ directories: results.map(toJson) }, null, 2)}\n`);
      const isDamaged = results.some((read) => read.refused === null && hasDamage(read.value));
      return isDamaged ? exitCode.damaged : exitCode.ok;
    },
  });
}

function toJson(read: ReadResult<Inspection>): unknown {
  if (read.refused === null) return { verdict: hasDamage(read.value) ? 'damaged' : 'clean', ...read.value };
  const { reason, message } = read.refused;
  return { verdict: 'refused', directory: read.directory, reason, message };
}

function hasDamage({ findings }: Inspection): boolean {
  return findings.some(({ kind }) => kind === 'damage');
}
