import { isSecretVariable } from '../src/platform/hidden-credentials.ts';
import { exitCode } from './exit-code.ts';
import { nodeEnvironment } from './node-environment.ts';
import { runProgram } from './program.ts';

// Exit with this code when the process that reads our output closes the pipe, as in `kontiki ... | head`.
const BROKEN_PIPE_EXIT_CODE = 141;

/** Runs the command line with the arguments and the streams of this process, and sets its exit code. */
export async function runInProcess(): Promise<void> {
  for (const output of [process.stdout, process.stderr]) {
    output.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE') process.exit(BROKEN_PIPE_EXIT_CODE);
      if (output === process.stdout)
        console.error(`error: the output is incomplete, because it could not be written: ${error.message}`);
      process.exit(exitCode.labFailed);
    });
  }

  // The lab is imported only on demand, so that the operators' commands load none of it.
  try {
    process.exitCode = await runProgram(
      process.argv.slice(2),
      nodeEnvironment(),
      async () => (await import('../lab/scenarios/runner/run-scenario.ts')).runScenario,
      prepareForLab,
    );
  } catch (error) {
    // Catch and print any unexpected error. If it went uncaught, Node would exit with code 1, which `kontiki`
    // reserves for a failed check.
    console.error(error);
    process.exitCode = exitCode.labFailed;
  }
  // After Ctrl-C, exit explicitly: the interrupted run may still have work on the event loop, which would keep
  // the process alive.
  if (process.exitCode === exitCode.interrupted) process.exit();
}

async function prepareForLab(): Promise<void> {
  // The lab never calls a real cluster, and its child processes would inherit the secret.
  for (const name of Object.keys(process.env).filter(isSecretVariable)) delete process.env[name];
  (await import('../lab/support/short-runs.ts')).tuneV8ForShortRuns();
}
