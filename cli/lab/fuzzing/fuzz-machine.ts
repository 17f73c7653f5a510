import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { withoutDefinition } from '../../../lab/state-machines/definition.ts';
import { StateMachineAtFault } from '../../../lab/state-machines/fault.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../../../lab/state-machines/options.ts';
import { fuzzMachine, underFaults } from '../../../lab/state-machines/under-faults.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { isDefinition } from '../../../src/node/base/defined-hooks.ts';
import { formatCounted, formatWall } from '../../../src/tooling/quantities.ts';
import { type CliEnvironment, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { ProgressLine } from '../../progress-line.ts';
import { type FuzzArguments, readFuzzRequest } from './fuzz-request.ts';

const PROGRESS_INTERVAL_MS = 100;

/**
 * `kontiki fuzz --machine`: tests the user's state machine with random commands and faults (`underFaults`)
 * for the requested time.
 */
export async function fuzzMachineCommand(args: FuzzArguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readFuzzRequest(args, env, problems);
  const options = await load(args.machine ?? '');
  if (typeof options === 'string') problems.push(options);
  for (const option of ['jobs', 'shard'] as const) {
    if (args[option] === undefined) continue;
    problems.push(
      `--${option}: cannot be combined with --machine, which runs in one thread; start several processes with different --seed values instead`,
    );
  }
  for (const option of ['json', 'focus', 'situations'] as const)
    if (args[option] !== undefined) problems.push(`--${option}: cannot be combined with --machine`);
  if (args.shrink === false) problems.push('--no-shrink: cannot be combined with --machine');
  if (typeof options === 'string' || problems.length > 0) return refuse(env, 'fuzz', problems);
  const { timeMs, runs } = request;
  const seed = args.seed === undefined ? (options.seed ?? request.seed) : request.seed;
  env.printError(`fuzzing the state machine in ${args.machine}, seed ${seed}\n`);
  const progressLine = new ProgressLine(env);
  const beganAt = env.now();
  let started = 0;
  // Print progress on a timer, because this command cannot print a summary on Ctrl-C. That would need a
  // signal handler, and with one installed, Ctrl-C could not kill a state machine that is stuck in an endless
  // loop.
  const progressTimer = setInterval(() => {
    progressLine.update(
      () =>
        `fuzzing for ${formatWall(env.now() - beganAt)} so far, ${formatCounted(started, 'state machine instance')} created`,
    );
  }, PROGRESS_INTERVAL_MS);
  try {
    const plain = withoutDefinition(options);
    // With `--runs`, the user expects the command to end before its time.
    const search: typeof fuzzMachine = runs === null ? fuzzMachine : underFaults;
    const { sequences, clusters, commands, faults } = await search({
      ...plain,
      stateMachine: () => {
        started += 1;
        return plain.stateMachine();
      },
      timeMs,
      seed,
      ...(runs === null ? {} : { runs }),
    }).finally(() => progressLine.clear());
    env.print(
      `passed: ${formatCounted(sequences, 'command sequence')} without a cluster, and ${formatCounted(clusters, 'cluster')} with ` +
        `${formatCounted(commands, 'command')} and ${formatCounted(faults, 'fault')}\n`,
    );
    return exitCode.ok;
  } catch (error) {
    if (error instanceof InvalidOptions) {
      env.printError(`--machine ${args.machine}: ${error.problems.join('; ')}\nNothing was run.\n`);
      return exitCode.badInput;
    }
    if (!(error instanceof StateMachineAtFault)) throw error;
    env.print(`${error.message}\n`);
    return exitCode.violation;
  } finally {
    clearInterval(progressTimer);
  }
}

/** Imports the `underFaults` options from a module. Returns an error message if the module cannot be used. */
async function load(file: string): Promise<UnderFaultsOptions<AnyStateMachine> | string> {
  const expected =
    'expected a module whose default export is { stateMachine, commands, ... }, the options of `underFaults`';
  try {
    const { default: options } = await import(pathToFileURL(resolve(file)).href);
    const isMachine = typeof options?.stateMachine === 'function' || isDefinition(options?.stateMachine);
    const isOptions = isMachine && typeof options.commands === 'object';
    return isOptions ? options : `--machine ${file}: ${expected}`;
  } catch (error) {
    return `--machine ${file}: cannot be loaded (${messageOf(error)}); ${expected}`;
  }
}
