import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { replayCommand } from '../../../lab/reports/report/replay.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runOnCommand } from '../../../lab/user-tests/commands/command-run.ts';
import type { AnyOptions } from '../../../lab/user-tests/service-under-faults/options.ts';
import {
  type PlayedApplication,
  playOnApplication,
} from '../../../lab/user-tests/service-under-faults/scenario/play-on-application.ts';
import { resultWithoutCluster } from '../../../lab/user-tests/under-faults/cluster/scenario-play.ts';
import { StateMachineAtFault } from '../../../lab/user-tests/under-faults/fault.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../../../lab/user-tests/under-faults/options.ts';
import { playOnMachine } from '../../../lab/user-tests/under-faults/under-faults.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { findUnsupported } from '../../../lab/worlds/world/subjects/limits.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { typeScriptHint } from '../../../src/tooling/typescript-hint.ts';
import { messageOf } from '../../environment.ts';
import { replayOnMachine } from './machine-replay.ts';
import { type RunArguments, subjectsIn } from './run-request.ts';
import { type ChosenWorld, type Runner, validateToxiproxy } from './world.ts';

type SubjectArguments = Omit<RunArguments, 'scenarios'>;

/**
 * Returns the world in which scenarios run the user's own code, as `--app`, `--machine` or `--command` selects it. If an
 * option is invalid, appends an error message to `problems` and returns null.
 */
export async function chooseSubject(args: SubjectArguments, problems: string[]): Promise<ChosenWorld | null> {
  const { app, machine, command = '' } = args;
  const conflicts = findConflicts(args);
  problems.push(...conflicts);
  if (conflicts.length > 0) return null;
  if (app !== undefined) return applicationWorld(app, problems);
  return machine === undefined ? commandWorld(command, args, problems) : machineWorld(machine, problems);
}

function findConflicts(args: SubjectArguments): string[] {
  const [subject, ...others] = subjectsIn(args);
  const isCommand = subject === 'command';
  const excluded = [
    ...others,
    ...(args.replica?.length ? ['replica'] : []),
    ...(args.toxiproxy !== undefined && !isCommand ? ['toxiproxy'] : []),
    ...([undefined, isCommand ? 'processes' : 'simulated'].includes(args.world)
      ? []
      : [`world ${args.world}`]),
  ];
  return excluded.map((option) => `--${option}: cannot be combined with --${subject}`);
}

async function applicationWorld(file: string, problems: string[]): Promise<ChosenWorld | null> {
  const options = ['--app', file];
  const given = await loadOptions<AnyOptions>('--app', file, problems);
  if (given === null) return null;
  const shows = new WeakMap<RunResult, PlayedApplication['show']>();
  return {
    time: 'virtual',
    runsUserCode: true,
    options,
    mismatches: (scenario) => findUnsupported(scenario, 'application', given.workers?.length),
    async runner(scenario, playOptions) {
      const played = await playOnApplication(given, scenario, playOptions);
      const result = ofService(played.result, withoutReports(scenario), options);
      shows.set(result, played.show);
      return result;
    },
    show: (result) => (shows.get(result) as PlayedApplication['show'])(),
  };
}

async function machineWorld(file: string, problems: string[]): Promise<ChosenWorld | null> {
  const options = ['--machine', file];
  const given = await loadOptions<UnderFaultsOptions<AnyStateMachine>>('--machine', file, problems);
  if (given === null) return null;
  const runner: Runner = async (scenario, playOptions) => {
    const result = await playOnMachine({ ...given, scenario }, playOptions).catch((error: unknown) => {
      if (error instanceof StateMachineAtFault)
        return resultWithoutCluster(scenario, playOptions.seed, error);
      throw error;
    });
    return { ...result, again: replayCommand(result, options) };
  };
  return {
    time: 'virtual',
    runsUserCode: true,
    options,
    mismatches: (scenario) => findUnsupported(scenario, 'state machine'),
    runner,
    replayer: async (scenario, playOptions) =>
      (await replayOnMachine(file, given, scenario, playOptions)) ?? runner(scenario, playOptions),
  };
}

async function commandWorld(
  command: string,
  { test, toxiproxy }: SubjectArguments,
  problems: string[],
): Promise<ChosenWorld> {
  const given = Object.entries({ command, test, toxiproxy });
  const options = given.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  for (const [name, value] of Object.entries({ command, test }))
    if (value?.trim() === '') problems.push(`--${name}: found nothing, expected a shell command in quotes`);
  if (process.platform === 'win32')
    problems.push('--command: Windows has no process groups to crash and pause. Use WSL, or --app');
  if (toxiproxy !== undefined) problems.push(...(await validateToxiproxy(toxiproxy)));
  const [own, installed = own] = [packageFolder, '.'].map(versionSeenFrom);
  // The preload can guard only a release whose hooks it knows.
  if (installed !== own)
    problems.push(
      `--command: this project uses Kontiki ${installed}, but this command is from ${own}. Use one version for both`,
    );
  let latest: Promise<unknown> | undefined;
  return {
    time: 'real',
    runsUserCode: true,
    options,
    mismatches: (scenario) => findUnsupported(scenario, 'command'),
    async runner(scenario, playOptions) {
      const running = runOnCommand(scenario, { ...playOptions, command, test, toxiproxy });
      latest = running.catch(() => {});
      return ofService(await running, scenario, options);
    },
    cleanedUp: async () => void (await latest),
  };
}

function versionSeenFrom(folder: string): string | undefined {
  try {
    return createRequire(resolve(folder, 'package.json'))('kontiki/package.json').version;
  } catch {
    return undefined;
  }
}

/** The simulator makes the reports of `cluster.failover` for an application too. Only the settings of processes are the program's own. */
function withoutReports(scenario: Scenario): Scenario {
  const { failover, ...cluster } = scenario.cluster;
  return failover?.disabledPerMille || failover?.withoutLeasesPerMille ? scenario : { ...scenario, cluster };
}

/** Adds the command that repeats a run, and the settings of the scenario that a service has ignored. */
function ofService(result: RunResult, { cluster, network }: Scenario, options: readonly string[]): RunResult {
  const usual = { ...parseScenario('duration: 1s').cluster, replicas: cluster.replicas };
  const notExpressed = [
    ...(result.notExpressed ?? []),
    ...(isDeepStrictEqual(cluster, usual)
      ? []
      : ["`cluster`, except `replicas`: the program's own options apply"]),
    ...(['tcp', 'regions'] as const).filter((key) => network[key]).map((key) => `\`network.${key}\``),
  ];
  return { ...result, notExpressed, again: replayCommand(result, options) };
}

const MODULES = {
  '--app': { keys: ['app', 'workers'], shape: '{ app, check, ... }, the options of `serviceUnderFaults`' },
  '--machine': {
    keys: ['stateMachine'],
    shape: '{ stateMachine, commands, ... }, the options of `underFaults`',
  },
};

async function loadOptions<Options>(
  option: keyof typeof MODULES,
  file: string,
  problems: string[],
): Promise<Options | null> {
  const { keys, shape } = MODULES[option];
  const expected = `expected a module whose default export is ${shape}`;
  try {
    const { default: options } = await import(pathToFileURL(resolve(file)).href);
    if (keys.some((key) => options?.[key] !== undefined)) return options;
    problems.push(`${option} ${file}: ${expected}`);
  } catch (error) {
    const [advice = expected] = typeScriptHint(messageOf(error));
    problems.push(`${option} ${file}: cannot be loaded (${messageOf(error)}); ${advice}`);
  }
  return null;
}
