import type { KeyObject } from 'node:crypto';
import type { BackupInspection } from '../../../src/storage/offline/backup-inspection.ts';
import type { Inspection } from '../../../src/storage/offline/inspection.ts';
import type { ArgumentsOf } from '../command.ts';
import { type CliEnvironment, FileRefused, refuse } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { readPrivateKey } from '../pem-file.ts';
import { requireEd25519, signReport } from './audit-report.ts';
import type { verify } from './commands.ts';
import { inspectPath, isFile } from './inspect-path.ts';
import { formatBackupVerification, formatVerification } from './inspection-report.ts';
import { type ReadResult, readOnlyCommand } from './read-only-command.ts';

type Found = Inspection | BackupInspection;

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
      env.print('file' in read.value ? formatBackupVerification(read.value) : formatVerification(read.value));
    },
    onFinished: (results) => {
      if (key !== null) env.print(signReport(toJson(results), key));
      else if (json) env.print(`${JSON.stringify(toJson(results), null, 2)}\n`);
      const isDamaged = results.some((read) => read.refused === null && hasDamage(read.value));
      return isDamaged ? exitCode.damaged : exitCode.ok;
    },
  });
}

function toJson(results: readonly ReadResult<Found>[]): object {
  const entries = results.map((read) => {
    if (read.refused === null) return { verdict: hasDamage(read.value) ? 'damaged' : 'clean', ...read.value };
    const { directory: path, refused } = read;
    const isBackup = refused.reason !== 'not-a-storage' && isFile(path);
    const name = isBackup ? { file: path } : { directory: path };
    return { verdict: 'refused', ...name, reason: refused.reason, message: refused.message };
  });
  const backups = entries.filter((entry) => 'file' in entry);
  return {
    directories: entries.filter((entry) => !('file' in entry)),
    ...(backups.length > 0 && { backups }),
  };
}

function hasDamage({ findings }: Found): boolean {
  return findings.some(({ kind }) => kind === 'damage');
}
