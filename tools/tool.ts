import { Command, CommanderError } from 'commander';
import { type ArgumentsOf, addCommand, type CommandDefinition, findCommand } from '../cli/command.ts';
import type { CliEnvironment } from '../cli/environment.ts';
import { type ExitCode, exitCode } from '../cli/exit-code.ts';
import { nodeEnvironment } from '../cli/node-environment.ts';
import { tuneV8ForShortRuns } from '../lab/support/short-runs.ts';

/**
 * Runs a contributor's command in this process, with the option syntax and exit codes of `kontiki`. The name
 * of the definition is the name of its npm script, followed by the script's argument if it has one.
 */
export async function runTool<Definition extends CommandDefinition>(
  definition: Definition,
  run: (args: ArgumentsOf<Definition>, env: CliEnvironment) => Promise<ExitCode>,
): Promise<void> {
  tuneV8ForShortRuns();
  const program = new Command('npm run').exitOverride();
  const words = definition.name.split(' ');
  for (const script of words.slice(0, -1)) program.command(script);
  addCommand(program, definition, async (args) => {
    process.exitCode = await run(args, nodeEnvironment());
  });
  findCommand(program, words)?.usage('-- [options]').showHelpAfterError(usageHint(definition));
  try {
    await program.parseAsync([...words, ...process.argv.slice(2)], { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) process.exitCode = error.exitCode && exitCode.badInput;
    else {
      console.error(error);
      process.exitCode = exitCode.labFailed;
    }
  }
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
