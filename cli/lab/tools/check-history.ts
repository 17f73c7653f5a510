import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestUndecided } from '../../../lab/support/undecided.ts';
import { checkCalls, modelProblem } from '../../../lab/user-tests/history/check-history.ts';
import type { Model, RecordedCall } from '../../../lab/user-tests/history/model.ts';
import { describeTimes, NotLinearizable } from '../../../lab/user-tests/history/not-linearizable.ts';
import { registers } from '../../../lab/user-tests/history/registers.ts';
import { printable } from '../../../src/platform/printable.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { typeScriptHint } from '../../../src/tooling/typescript-hint.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, messageOf, type PreparedFile, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { InvalidInput } from '../../operate/cluster/failures.ts';
import { ProgressLine } from '../../progress-line.ts';
import type { checkHistory } from './commands.ts';
import { parseHistoryFile } from './history-file.ts';

/** `kontiki check-history`: checks that the calls in a file are linearizable. */
export async function checkHistoryCommand(
  args: ArgumentsOf<typeof checkHistory>,
  env: CliEnvironment,
): Promise<ExitCode> {
  let report: PreparedFile | undefined;
  try {
    const stepsMax = readSteps(args.steps);
    const model = await loadModel(args.model);
    const places = parseHistoryFile(env.readText(args.file, 'json'), args.file, model);
    if (args.report !== undefined && !/\.html?$/i.test(args.report))
      throw new InvalidInput(`--report: expected the name of an .html file, found ${args.report}`);
    report = args.report === undefined ? undefined : env.prepareFile(args.report);
    const violation = check(places, model, stepsMax, env);
    if (violation === null) return exitCode.ok;
    env.print(`not linearizable: ${violation.message}\n`);
    report?.commit(violation.page());
    if (args.report !== undefined) env.printError(`drew the calls in ${printable(args.report)}\n`);
    return exitCode.violation;
  } catch (error) {
    if (error instanceof TestUndecided) {
      env.print(`undecided: ${error.message}\n`);
      return exitCode.undecided;
    }
    if (!(error instanceof InvalidInput || error instanceof FileRefused)) throw error;
    return refuse(
      env,
      'check-history',
      error instanceof InvalidInput ? error.problems : [error.message],
      'decided',
    );
  } finally {
    report?.abandon();
  }
}

/** Prints a pass, or returns the violation. @throws TestUndecided, or InvalidInput if the model fails. */
function check(
  places: ReadonlyMap<RecordedCall, string>,
  model: Model,
  stepsMax: number | undefined,
  env: CliEnvironment,
): NotLinearizable | null {
  const progress = new ProgressLine(env);
  try {
    const { calls, unknown, keys } = checkCalls(
      [...places.keys()],
      model,
      { stepsMax },
      {
        placeOf: (call) => `${places.get(call)}, ${describeTimes(call)}`,
        stepsOption: '--steps',
        onProgress: (checked) =>
          progress.update(() => `checked ${formatCount(checked)} of ${formatCounted(places.size, 'call')}`),
      },
    );
    progress.clear();
    env.print(
      `linearizable: ${formatCounted(calls, 'call')} on ${formatCounted(keys, 'key')}, ${formatCount(unknown)} without an answer\n`,
    );
    return null;
  } catch (error) {
    progress.clear();
    if (error instanceof NotLinearizable) return error;
    if (error instanceof TestUndecided || model === registers) throw error;
    throw new InvalidInput(`the model failed: ${messageOf(error)}`);
  }
}

function readSteps(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d*$/.test(text))
    throw new InvalidInput(`--steps: expected a positive whole number, found ${text}`);
  return Number(text);
}

async function loadModel(name: string): Promise<Model> {
  if (name === 'registers') return registers;
  if (!existsSync(name))
    throw new InvalidInput(
      `--model: expected \`registers\` or the file of a module, but ${name} does not exist`,
    );
  const module = await import(pathToFileURL(resolve(name)).href).catch((error: unknown) => {
    throw new InvalidInput(
      `${name} could not be loaded: ${messageOf(error)}`,
      ...typeScriptHint(messageOf(error)),
    );
  });
  const model = module.default ?? { ...module };
  const problem = modelProblem(model);
  if (problem !== null) throw new InvalidInput(`${name}: as its default export, ${problem}`);
  return model;
}
