import { runProgram } from '../../../cli/program.ts';
import { type TestEnvironment, testMachine } from '../cli/test-machine.ts';

/** Runs `kontiki explore` in this process, and returns its exit code and output. */
export async function explore(
  args: readonly string[],
  machine: TestEnvironment = testMachine(),
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  const code = await runProgram(['explore', ...args], machine, () =>
    Promise.reject(new Error('no simulator')),
  );
  return { code, out: machine.printed.join(''), err: machine.errors.join('') };
}
