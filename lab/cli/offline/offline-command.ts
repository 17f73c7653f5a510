import { RecoveryRefused } from '../../../src/storage/index.ts';
import type { CliEnvironment } from '../environment.ts';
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
  const interrupt = new AbortController();
  const stopListening = env.onInterrupt(() => interrupt.abort());
  try {
    return await work(interrupt.signal);
  } catch (error) {
    if (interrupt.signal.aborted) {
      env.printError('Interrupted. Nothing was created.\n');
      return exitCode.interrupted;
    }
    const reason = error instanceof Error ? error.message : String(error);
    env.printError(`${reason}\nNothing was created. See \`kontiki ${name} --help\` for usage.\n`);
    return error instanceof RecoveryRefused ? exitCode.badInput : exitCode.machineFailed;
  } finally {
    stopListening();
  }
}
