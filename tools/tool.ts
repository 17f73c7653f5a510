import { Command, CommanderError } from 'commander';
import { type ArgumentsOf, addCommand, type CommandDefinition, findCommand } from '../cli/command.ts';
import type { CliEnvironment } from '../cli/environment.ts';
import { type ExitCode, exitCode } from '../cli/exit-code.ts';
import { nodeEnvironment } from '../cli/node-environment.ts';
import { tuneV8ForShortRuns } from '../lab/support/short-runs.ts';

type Tool<Definition extends CommandDefinition> = (
  args: ArgumentsOf<Definition>,
  env: CliEnvironment,
) => Promise<ExitCode>;

/**
 * Runs a contributor's command in this process, with the option syntax and exit codes of `kontiki`. The name
 * of the definition is the name of its npm script, followed by the script's argument if it has one.
 */
export async function runTool<Definition extends CommandDefinition>(
  definition: Definition,
  run: Tool<Definition>,
): Promise<void> {
  tuneV8ForShortRuns();
  try {
    process.exitCode = await runToolWith(definition, run, process.argv.slice(2), nodeEnvironment());
  } catch (error) {
    console.error(error);
    process.exitCode = exitCode.labFailed;
  }
}

/** Runs a contributor's command with the given arguments and environment, and returns its exit code. */
export async function runToolWith<Definition extends CommandDefinition>(
  definition: Definition,
  run: Tool<Definition>,
  given: readonly string[],
  env: CliEnvironment,
): Promise<ExitCode> {
  const program = new Command('npm run').exitOverride().configureOutput({
    writeOut: (text) => env.print(text),
    writeErr: (text) => env.printError(text),
  });
  const words = definition.name.split(' ');
  for (const script of words.slice(0, -1)) program.command(script);
  let code: ExitCode = exitCode.ok;
  addCommand(program, definition, async (args) => {
    code = await run(args, env);
  });
  findCommand(program, words)?.usage('-- [options]').showHelpAfterError(usageHint(definition));
  try {
    await program.parseAsync([...words, ...given], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? exitCode.ok : exitCode.badInput;
  }
  return code;
}

/** Prints why the input of a contributor's command is invalid, and returns the exit code for that. */
export function refuseInput(
  env: CliEnvironment,
  definition: CommandDefinition,
  problems: readonly string[],
): ExitCode {
  env.printError(`${problems.join('\n')}\nNothing was run. ${usageHint(definition)}\n`);
  return exitCode.badInput;
}

const usageHint = ({ name }: CommandDefinition): string => `See \`npm run ${name} -- --help\` for usage.`;
