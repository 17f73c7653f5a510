import { type Outcome, runCli } from '../../support/cli.ts';
import { testMachine } from '../cli/test-machine.ts';

/** Runs `kontiki explore` in this process, and returns its exit code and output. */
export const explore = (args: readonly string[], machine = testMachine()): Promise<Outcome> =>
  runCli(['explore', ...args], machine);
