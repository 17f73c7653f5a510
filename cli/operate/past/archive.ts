import { resolve } from 'node:path';
import { adminSettings } from '../../../src/client/admin/admin-options.ts';
import { AdminServers } from '../../../src/client/admin/admin-servers.ts';
import { KontikiError } from '../../../src/common/errors.ts';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { writeIgnoreFile } from '../../../src/platform/files/own-folder.ts';
import { runArchive } from '../../../src/service/archive/archive.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, interruptible, messageOf } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption } from '../../option-values.ts';
import { reportFailure, withoutPassphrases } from '../cluster/cluster-command.ts';
import { resolveConnection } from '../cluster/connection.ts';
import { InvalidInput, inputProblemsOf } from '../cluster/failures.ts';
import { Output } from '../cluster/output.ts';
import type { archive } from './commands.ts';
import { PERIOD_MS_MAX } from './dates.ts';
import { asInput } from './open-backup.ts';

/** `kontiki archive`. It does not check its target first as the other commands do, because it may start before the members. */
export function archiveCommand(args: ArgumentsOf<typeof archive>, env: CliEnvironment): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  const logAs =
    (level: string) =>
    (message: string): void => {
      const date = new Date().toISOString();
      output.record({ date, level, message }, [`${date}  ${level === 'warn' ? 'Warning: ' : ''}${message}`]);
    };
  return interruptible(env, async (signal) => {
    try {
      const problems = args.folder === '' ? ['expected the path of a folder'] : [];
      const keepMs = args.keep === undefined ? undefined : keepOption(args.keep, problems);
      const { overridden: _, ...connection } = await resolveConnection(args, env, problems, true);
      if (problems.length > 0) throw new InvalidInput(...problems);
      await runArchive({
        folder: resolve(args.folder),
        disk: nodeDisk(),
        writeIgnoreFile,
        servers: new AdminServers(adminSettings(connection)),
        group: connection.group,
        keepMs,
        signal,
        log: { info: logAs('info'), warn: logAs('warn') },
      });
      logAs('info')('The archive has stopped.');
      return exitCode.ok;
    } catch (error) {
      const failure = asInput(error);
      if (failure instanceof KontikiError || inputProblemsOf(failure) !== null)
        return reportFailure(withoutPassphrases(failure, env), 'archive', args.group, { output, signal });
      output.note(`${args.folder} cannot be used: ${messageOf(error)}`);
      return exitCode.machineFailed;
    }
  });
}

function keepOption(text: string, problems: string[]): number {
  const keepMs = durationOption('--keep', text, problems, PERIOD_MS_MAX);
  if (keepMs === 0)
    problems.push('--keep: expected a duration greater than 0. Without --keep, nothing is deleted');
  // rclone writes months as 3M, and a period of three minutes would delete almost the whole archive.
  if (/\d\s*M\s*$/.test(text))
    problems.push('--keep: M is ambiguous. Write months as days, such as 90d, and minutes as m');
  return keepMs;
}
