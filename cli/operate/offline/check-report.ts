import { z } from 'zod';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { readPublicKey } from '../../pem-file.ts';
import { Output } from '../cluster/output.ts';
import { AUDIT_FORMAT, checkSignature, requireEd25519 } from './audit-report.ts';
import type { checkReport } from './commands.ts';

const reportSchema = z.looseObject({
  audit: z.looseObject({ format: z.literal(AUDIT_FORMAT), time: z.string(), version: z.string() }),
  directories: z.array(z.looseObject({ verdict: z.string(), directory: z.string() })),
  backups: z.array(z.looseObject({ verdict: z.string(), file: z.string() })).optional(),
});

/** `kontiki check-report`: checks the signature of an audit report against a public key. */
export function checkReportCommand(args: ArgumentsOf<typeof checkReport>, env: CliEnvironment): ExitCode {
  const { report: path, publicKey: keyPath } = args;
  const output = new Output(env, args.json === true);
  try {
    const key = requireEd25519(readPublicKey(env, keyPath), keyPath);
    const checked = checkSignature(env.readText(path, 'json'), key);
    if ('problem' in checked) {
      output.result({ valid: false, problem: checked.problem }, [`${path}: INVALID: ${checked.problem}.`]);
      return exitCode.damaged;
    }
    const report = parseReport(checked.signed, path);
    const { audit, directories, backups = [] } = report;
    output.result({ valid: true, report }, [
      `${path}: the signature is valid. Kontiki ${audit.version} found at ${audit.time}:`,
      ...directories.map(({ directory, verdict }) => `  directory ${directory}: ${verdict}`),
      ...backups.map(({ file, verdict }) => `  backup ${file}: ${verdict}`),
    ]);
    return exitCode.ok;
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    return refuse(env, 'check-report', [error.message], 'checked');
  }
}

function parseReport(signed: string, path: string): z.infer<typeof reportSchema> {
  try {
    return reportSchema.parse(JSON.parse(signed));
  } catch (cause) {
    const advice = 'Use the version of Kontiki that wrote it.';
    throw new FileRefused(`${path}: is not a report in the format ${AUDIT_FORMAT}. ${advice}`, { cause });
  }
}
