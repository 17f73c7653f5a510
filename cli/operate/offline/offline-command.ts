import { RecoveryRefused } from '../../../src/storage/index.ts';
import { type CliEnvironment, interruptible, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';

/**
 * Runs a CLI command that creates data directories, such as `kontiki restore`. Either all the directories are
 * created or none: on Ctrl-C, the command stops at its next step and removes its partial output.
 */
export async function offlineCommand(
  name: 'restore' | 'recover' | 'adopt' | 'sql-import' | 'sql-export',
  env: CliEnvironment,
  work: (signal: AbortSignal) => Promise<ExitCode>,
): Promise<ExitCode> {
  return interruptible(env, (signal) =>
    work(signal).catch((error: unknown) => {
      if (signal.aborted) {
        env.printError('Interrupted. Nothing was created.\n');
        return exitCode.interrupted;
      }
      const code = refuse(env, name, [messageOf(error)], 'created');
      return error instanceof RecoveryRefused ? code : exitCode.machineFailed;
    }),
  );
}
