import { RecoveryRefused } from '../../src/storage/index.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Machine } from './machine.ts';

/**
 * Runs a command that creates data directories, either all of them or none. Ctrl-C stops the command at its
 * next step, after it has removed its partial output.
 */
export async function offlineCommand(
  name: 'restore' | 'recover' | 'adopt',
  machine: Machine,
  work: (signal: AbortSignal) => Promise<ExitCode>,
): Promise<ExitCode> {
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  try {
    return await work(interrupt.signal);
  } catch (error) {
    if (interrupt.signal.aborted) {
      machine.complain('Interrupted. Nothing was created.\n');
      return exitCode.interrupted;
    }
    const why = error instanceof Error ? error.message : String(error);
    machine.complain(`${why}\nNothing was created. See \`kontiki ${name} --help\` for usage.\n`);
    return error instanceof RecoveryRefused ? exitCode.badInput : exitCode.machineFailed;
  } finally {
    stopListening();
  }
}
