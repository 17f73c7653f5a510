import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestUndecided } from '../../../lab/support/undecided.ts';
import { withoutDefinition } from '../../../lab/user-tests/under-faults/definition.ts';
import { StateMachineAtFault } from '../../../lab/user-tests/under-faults/fault.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../../../lab/user-tests/under-faults/options.ts';
import { underFaultsWithin } from '../../../lab/user-tests/under-faults/under-faults.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { isDefinition } from '../../../src/definition/replica/plugin/internals.ts';
import { printable } from '../../../src/platform/printable.ts';
import { formatCounted, formatWall } from '../../../src/tooling/quantities.ts';
import { typeScriptHint } from '../../../src/tooling/typescript-hint.ts';
import { type CliEnvironment, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { warnOfIgnored } from '../../ignored-options.ts';
import { ProgressLine } from '../../progress-line.ts';
import { fuzz } from './commands.ts';
import { type FuzzArguments, readFuzzRequest } from './fuzz-request.ts';
import { saveMachineFailure } from './machine-failure-file.ts';

const PROGRESS_INTERVAL_MS = 100;

/**
 * `kontiki fuzz --machine`: tests the user's state machine with random commands and faults (`underFaults`)
 * for the requested time, and saves its failure. If the module has a `replay`, only that case runs.
 */
export async function fuzzMachineCommand(args: FuzzArguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readFuzzRequest(args, env, problems);
  const module = args.machine ?? '';
  const options = await load(module);
  if (typeof options === 'string') problems.push(options);
  problems.push(...findConflicts(args));
  if (typeof options === 'string' || problems.length > 0) return refuse(env, 'fuzz', problems);
  const { timeMs, runs } = request;
  const seed = args.seed === undefined ? (options.seed ?? request.seed) : request.seed;
  const isReplay = options.replay !== undefined;
  if (isReplay) announceReplay(args, env);
  else env.printError(`fuzzing the state machine in ${printable(module)}, seed ${seed}\n`);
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
    const timed = {
      ...plain,
      stateMachine: () => {
        started += 1;
        return plain.stateMachine();
      },
      timeMs,
      seed,
      runs: undefined,
    };
    // With `--runs`, the search can end before its time.
    const clustersMax = runs ?? options.runs ?? Number.POSITIVE_INFINITY;
    const { sequences, clusters, commands, faults } = await underFaultsWithin(timed, {
      clustersMax,
      fillsTime: runs === null,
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
    if (error instanceof TestUndecided) {
      env.print(`${error.message.replaceAll('`timeMs`', '--time')}\n`);
      return exitCode.violation;
    }
    if (!(error instanceof StateMachineAtFault)) throw error;
    env.print(`${error.message}\n`);
    if (!isReplay) saveMachineFailure(error, { module, seed }, args.out, env);
    return exitCode.violation;
  } finally {
    clearInterval(progressTimer);
  }
}

function findConflicts(args: FuzzArguments): string[] {
  const given = (...names: (keyof FuzzArguments)[]): string[] =>
    names.filter((name) => args[name] !== undefined);
  return [
    ...given('jobs', 'shard').map(
      (name) =>
        `--${name}: cannot be combined with --machine, which runs in one thread; start several processes with different --seed values instead`,
    ),
    ...[...given('json', 'focus', 'situations'), ...(args.shrink === false ? ['no-shrink'] : [])].map(
      (name) => `--${name}: cannot be combined with --machine`,
    ),
  ];
}

function announceReplay({ machine, seed, runs, out }: FuzzArguments, env: CliEnvironment): void {
  const folder = out === fuzz.parameters['--out <dir>'].default ? undefined : out;
  for (const [name, value] of Object.entries({ seed, runs, out: folder }))
    if (value !== undefined) warnOfIgnored(`--${name}`, 'with a module that has a `replay`', env);
  env.printError(`replaying the failure in ${printable(String(machine))}\n`);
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
    const [advice = expected] = typeScriptHint(messageOf(error));
    return `--machine ${file}: cannot be loaded (${messageOf(error)}); ${advice}`;
  }
}
