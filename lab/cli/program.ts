import { Command, CommanderError } from 'commander';
import { packageVersion } from '../package.ts';
import { SandboxUnavailable } from '../world/processes/sandbox-unavailable.ts';
import type { Cli } from './cli.ts';
import { registerAdopt } from './commands/adopt.ts';
import { registerCompletion } from './commands/completion.ts';
import { registerDemo } from './commands/demo.ts';
import { registerFuzz } from './commands/fuzz.ts';
import { registerHelp } from './commands/help.ts';
import { registerInit } from './commands/init.ts';
import { registerInspect } from './commands/inspect.ts';
import { registerList } from './commands/list.ts';
import { registerParity } from './commands/parity.ts';
import { registerPlayground } from './commands/playground.ts';
import { registerRecover } from './commands/recover.ts';
import { registerReplay } from './commands/replay.ts';
import { registerRestore } from './commands/restore.ts';
import { registerRun } from './commands/run.ts';
import { registerSchema } from './commands/schema.ts';
import { registerSoak } from './commands/soak.ts';
import { registerToxiproxy } from './commands/toxiproxy.ts';
import { registerVerify } from './commands/verify.ts';
import { registerZoo } from './commands/zoo.ts';
import type { CliEnvironment } from './environment.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Runner } from './scenarios/runner.ts';

/**
 * The commands, grouped as in `kontiki --help`. Each command imports its implementation only when it runs.
 */
const commands: Readonly<Record<string, readonly ((cli: Cli) => void)[]>> = {
  'Getting started:': [registerDemo, registerPlayground, registerInit],
  'Fault injection:': [registerRun, registerList, registerReplay, registerSchema],
  'Fuzzing:': [registerFuzz, registerZoo],
  'Testing with real processes and networks:': [registerParity, registerSoak, registerToxiproxy],
  'Tools for stopped replicas:': [
    registerInspect,
    registerVerify,
    registerRestore,
    registerRecover,
    registerAdopt,
  ],
  'Help:': [registerHelp, registerCompletion],
};

/** Runs the `kontiki` CLI with the given arguments (without the program name), and returns the exit code. */
export async function runProgram(
  args: readonly string[],
  env: CliEnvironment,
  loadRunner: () => Promise<Runner>,
): Promise<ExitCode> {
  let code: ExitCode = exitCode.ok;
  const program = new Command('kontiki')
    .description("Kontiki's fault-injection lab for Raft clusters, and its tools for operators.")
    .version(packageVersion(), '-V, --version', 'print the version')
    .helpOption('-h, --help', 'show this help')
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .showHelpAfterError('See `kontiki --help` for usage.')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => env.print(text),
      writeErr: (text) => env.printError(text),
    });
  const cli: Cli = {
    env,
    loadRunner,
    command: (name) => program.command(name).showHelpAfterError(`See \`kontiki ${name} --help\` for usage.`),
    exitWith(result) {
      code = result;
    },
  };
  for (const [heading, group] of Object.entries(commands)) {
    program.commandsGroup(heading);
    for (const register of group) register(cli);
  }

  try {
    if (args.length === 0) {
      program.outputHelp({ error: true });
      return exitCode.badInput;
    }
    const empty = args.indexOf('');
    if (empty >= 0) {
      const where = empty === 0 ? '' : ` after ${args[empty - 1]}`;
      env.printError(`found an empty argument${where}. Is a shell variable in the command unset?\n`);
      return exitCode.badInput;
    }
    await program.parseAsync([...args], { from: 'user' });
    return code;
  } catch (error) {
    if (error instanceof SandboxUnavailable) {
      env.printError(`${error.message}\n`);
      return exitCode.labFailed;
    }
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? exitCode.ok : exitCode.badInput;
  }
}
