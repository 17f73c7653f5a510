import { runProgram } from '../../cli/program.ts';
import { type TestEnvironment, testMachine } from '../lab/cli/test-machine.ts';

/** The exit code of a command, and what it printed to standard output and standard error. */
export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export const noRunner = (): Promise<never> => Promise.reject(new Error('this test must not run a scenario'));

export const outcomeOf = (code: number, env: TestEnvironment): Outcome => ({
  code,
  out: env.printed.join(''),
  err: env.errors.join(''),
});

/** Runs `kontiki` in this process, with a command that runs no scenario. */
export async function runCli(args: readonly string[], env = testMachine()): Promise<Outcome> {
  return outcomeOf(await runProgram(args, env, noRunner), env);
}

export const kontiki = (...args: string[]): Promise<Outcome> => runCli(args);
