import { Command, CommanderError } from 'commander';
import { packageVersion } from '../package.ts';
import { SandboxUnavailable } from '../world/processes/sandbox-unavailable.ts';
import { certs } from './certificates/commands.ts';
import * as cluster from './cluster/commands.ts';
import {
  type ArgumentsOf,
  addCommand,
  addParentCommand,
  type CommandDefinition,
  findCommand,
} from './command.ts';
import * as coordination from './coordination/commands.ts';
import type { CliEnvironment } from './environment.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { explore } from './exploring/commands.ts';
import { fuzz, merge, soak, zoo } from './fuzzing/commands.ts';
import * as hosts from './hosts/commands.ts';
import { adopt, checkReport, inspect, recover, restore, verify } from './offline/commands.ts';
import { list, parity, replay, run, schema } from './scenarios/commands.ts';
import type { Runner } from './scenarios/world.ts';
import { demo, init, playground } from './starting/commands.ts';
import { completion, help, toxiproxy } from './tools/commands.ts';

/** The code that runs a command. `simulate` runs one scenario in the simulator. */
type Implementation<Args> = (
  args: Args,
  env: CliEnvironment,
  simulate: Runner,
) => ExitCode | Promise<ExitCode>;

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
  const simulate: Runner = async (scenario, options) => (await loadRunner())(scenario, options);
  // Each command imports its implementation only when it runs, which keeps the start-up short.
  const add = <Definition extends CommandDefinition>(
    definition: Definition,
    load: (args: ArgumentsOf<Definition>) => Promise<Implementation<ArgumentsOf<Definition>>>,
  ): void =>
    addCommand(program, definition, async (args) => {
      code = await (await load(args))(args, env, simulate);
    });
  program.commandsGroup('Getting started:');
  add(demo, async () => (await import('./starting/demo.ts')).demoCommand);
  add(playground, async () => (await import('./starting/playground.ts')).playgroundCommand);
  add(init, async () => (await import('./starting/init.ts')).initCommand);
  add(certs, async () => (await import('./certificates/certs.ts')).certsCommand);
  program.commandsGroup('Fault injection:');
  add(run, async () => (await import('./scenarios/run.ts')).runCommand);
  add(list, async () => (await import('./scenarios/list.ts')).listCommand);
  add(replay, async () => (await import('./scenarios/replay.ts')).replayCommand);
  add(schema, async () => (await import('./scenarios/schema.ts')).schemaCommand);
  program.commandsGroup('Fuzzing:');
  add(fuzz, async ({ machine }) =>
    machine === undefined
      ? (await import('./fuzzing/fuzz.ts')).fuzzCommand
      : (await import('./fuzzing/fuzz-machine.ts')).fuzzMachineCommand,
  );
  add(merge, async () => (await import('./fuzzing/merge.ts')).mergeCommand);
  add(zoo, async () => (await import('./fuzzing/zoo.ts')).zooCommand);
  add(explore, async () => (await import('./exploring/explore.ts')).exploreCommand);
  program.commandsGroup('Testing with real processes and networks:');
  add(parity, async () => (await import('./scenarios/parity.ts')).parityCommand);
  add(soak, async () => (await import('./fuzzing/soak.ts')).soakCommand);
  add(toxiproxy, async () => (await import('./tools/toxiproxy.ts')).toxiproxyCommand);
  program.commandsGroup('Tools for a running cluster:');
  const members = () => import('./cluster/member.ts');
  const maintenance = () => import('./cluster/maintenance.ts');
  add(cluster.status, async () => (await import('./cluster/status.ts')).statusCommand);
  addParentCommand(program, cluster.member);
  add(cluster.memberAdd, async () => (await members()).memberAddCommand);
  add(cluster.memberRemove, async () => (await members()).memberRemoveCommand);
  add(cluster.memberReplace, async () => (await members()).memberReplaceCommand);
  add(cluster.memberPromote, async () => (await members()).memberPromoteCommand);
  add(cluster.memberDemote, async () => (await members()).memberDemoteCommand);
  add(cluster.memberAbort, async () => (await members()).memberAbortCommand);
  add(cluster.transferLeader, async () => (await maintenance()).transferLeaderCommand);
  add(cluster.snapshot, async () => (await maintenance()).snapshotCommand);
  add(cluster.backup, async () => (await maintenance()).backupCommand);
  add(cluster.check, async () => (await maintenance()).checkCommand);
  add(cluster.repair, async () => (await maintenance()).repairCommand);
  add(cluster.upgrade, async () => (await maintenance()).upgradeCommand);
  addParentCommand(program, hosts.hosts);
  add(hosts.hostsList, async () => (await import('./hosts/hosts.ts')).listCommand);
  add(hosts.hostsBalance, async () => (await import('./hosts/hosts.ts')).balanceCommand);
  add(hosts.hostsDrain, async () => (await import('./hosts/hosts.ts')).drainCommand);
  add(hosts.hostsReplace, async () => (await import('./hosts/hosts.ts')).replaceCommand);
  add(hosts.hostsRebalance, async () => (await import('./hosts/hosts.ts')).rebalanceCommand);
  const kv = () => import('./coordination/kv.ts');
  addParentCommand(program, coordination.kv);
  add(coordination.kvGet, async () => (await kv()).kvGetCommand);
  add(coordination.kvPut, async () => (await kv()).kvPutCommand);
  add(coordination.kvDel, async () => (await kv()).kvDelCommand);
  add(coordination.kvWatch, async () => (await kv()).kvWatchCommand);
  add(coordination.locks, async () => (await import('./coordination/locks.ts')).locksCommand);
  program.commandsGroup('Tools for stopped replicas:');
  add(inspect, async () => (await import('./offline/inspect.ts')).inspectCommand);
  add(verify, async () => (await import('./offline/verify.ts')).verifyCommand);
  add(checkReport, async () => (await import('./offline/check-report.ts')).checkReportCommand);
  add(restore, async () => (await import('./offline/restore.ts')).restoreCommand);
  add(recover, async () => (await import('./offline/recover.ts')).recoverCommand);
  add(adopt, async () => (await import('./offline/adopt.ts')).adoptCommand);
  program.commandsGroup('Help:');
  addCommand(program, help, async ({ command }) => printHelp(program, command));
  add(completion, async () => {
    const { completionCommand } = await import('./tools/completion.ts');
    return ({ shell }) => completionCommand(shell, program, env);
  });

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

function printHelp(program: Command, words: readonly string[]): void {
  const command = findCommand(program, words);
  if (command === undefined) program.error(`error: unknown command '${words.join(' ')}'`);
  command.outputHelp();
}
