import { RecoveryRefused } from '../../../src/storage/index.ts';
import { type CliEnvironment, interruptible, messageOf, refuse } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';

/**
 * Runs a command that creates data directories, either all of them or none. Ctrl-C stops the command at its
 * next step, after it has removed its partial output.
 */
export async function offlineCommand(
  name: 'restore' | 'recover' | 'adopt',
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
