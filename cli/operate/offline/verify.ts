import type { KeyObject } from 'node:crypto';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { readPrivateKey } from '../../pem-file.ts';
import { printableJson } from '../cluster/output.ts';
import { formatArchive } from '../past/archive-report.ts';
import { requireEd25519, signReport } from './audit-report.ts';
import type { verify } from './commands.ts';
import { type Found, inspectPath, jsonOfResults } from './inspect-path.ts';
import { formatBackupVerification, formatVerification } from './inspection-report.ts';
import { readOnlyCommand } from './read-only-command.ts';

/** `kontiki verify`: checks every byte in backup files and in the data directories of stopped replicas. */
export async function verifyCommand(
  args: ArgumentsOf<typeof verify>,
  env: CliEnvironment,
): Promise<ExitCode> {
  let key: KeyObject | null = null;
  try {
    if (args.sign !== undefined) key = requireEd25519(readPrivateKey(env, args.sign), args.sign);
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    return refuse(env, 'verify', [error.message], 'read');
  }
  const json = args.json === true || key !== null;
  return readOnlyCommand(args.directories, env, {
    read: (path, options) => inspectPath(path, { ...options, decode: true, digests: key !== null }),
    onResult: (read) => {
      if (read.refused !== null || json) return;
      if ('archive' in read.value) env.print(formatArchive(read.value));
      else
        env.print(
          'file' in read.value ? formatBackupVerification(read.value) : formatVerification(read.value),
        );
    },
    onFinished: (results) => {
      const report = jsonOfResults(results, (found) => ({
        verdict: hasDamage(found) ? 'damaged' : 'clean',
        ...found,
      }));
      if (key !== null) env.print(signReport(report, key));
      else if (json) env.print(`${printableJson(report)}\n`);
      const isDamaged = results.some((read) => read.refused === null && hasDamage(read.value));
      return isDamaged ? exitCode.damaged : exitCode.ok;
    },
  });
}

function hasDamage({ findings }: Found): boolean {
  return findings.some(({ kind }) => kind === 'damage');
}
