import type { Clock } from '../../../src/platform/clock.ts';
import { nodeClock } from '../../../src/platform/node-clock.ts';
import { sleep } from '../../../src/platform/timer.ts';
import { type CliEnvironment, interruptible } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ConnectionArguments, type ConnectionOptions, resolveConnection } from './connection.ts';
import { failureOf, InvalidInput } from './failures.ts';
import { Output } from './output.ts';

export interface ClusterContext {
  /** The options for `connect` or `connectAdmin`. The command closes the client that it opens. */
  readonly connection: ConnectionOptions;
  readonly output: Output;
  readonly clock: Clock;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
}

/**
 * Runs a command for a running cluster. It resolves the connection settings, handles Ctrl-C, and turns the errors
 * of `work` into a message and an exit code. `work` throws `InvalidInput` if its own arguments are invalid.
 *
 * @param name - The command as the user types it, such as `member add`.
 */
export function clusterCommand(
  name: string,
  args: ConnectionArguments,
  env: CliEnvironment,
  work: (context: ClusterContext) => Promise<ExitCode>,
): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  return interruptible(env, async (signal) => {
    try {
      const problems: string[] = [];
      const connection = await resolveConnection(args, env, problems);
      if (problems.length > 0) throw new InvalidInput(...problems);
      return await work({ connection, output, clock: env.clientPlatform?.clock ?? nodeClock(), signal });
    } catch (error) {
      const failure = failureOf(error, name);
      if (signal.aborted) {
        const isUnknown = failure?.exitCode === exitCode.outcomeUnknown;
        output.note(isUnknown ? `Interrupted. ${failure.advice}` : 'Interrupted.');
        return exitCode.interrupted;
      }
      if (failure === null) throw error;
      const { exitCode: code, ...details } = failure;
      output.note(details.message, ...(details.advice === null ? [] : [details.advice]));
      output.record({ error: details }, []);
      return code;
    } finally {
      output.clearProgress();
    }
  });
}

/** Waits, and rejects at once on Ctrl-C. */
export async function pause(delayMs: number, { clock, signal }: ClusterContext): Promise<void> {
  await sleep(clock, delayMs, signal);
  signal.throwIfAborted();
}
