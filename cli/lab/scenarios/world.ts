import { join, resolve } from 'node:path';
import { idsUpTo } from '../../../lab/model/scenario/checks/membership-checks.ts';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { replayCommand } from '../../../lab/reports/report/replay.ts';
import type { ShownRun } from '../../../lab/user-tests/service-under-faults/scenario/play-on-application.ts';
import type { ScenarioPlayOptions } from '../../../lab/user-tests/under-faults/cluster/scenario-play.ts';
import { callToxiproxy } from '../../../lab/worlds/toxiproxy/client.ts';
import { Refusal } from '../../../lab/worlds/toxiproxy/refusal.ts';
import { whyNotRunnable } from '../../../lab/worlds/world/processes/unsupported-features.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { findMissingWorkers } from '../../../lab/worlds/world/subjects/limits.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { RunArguments } from './run-request.ts';

/**
 * Runs one scenario with one seed. A failed check is part of the result; the promise rejects only if the test
 * harness itself fails or the run is aborted.
 */
export type Runner = (
  scenario: Scenario,
  options: { readonly seed: number; readonly tellsSteps?: boolean } & Pick<
    ScenarioPlayOptions,
    'onProgress' | 'signal' | 'observe' | 'onOperations' | 'onCalls' | 'onInjection'
  >,
) => Promise<RunResult>;

/** Where scenarios run: in the simulator, or on real processes on this machine. */
export interface ChosenWorld {
  readonly runner: Runner;
  /** Takes the place of `runner` for `kontiki replay`. It leaves out the searches that come before the run. */
  readonly replayer?: Runner;
  readonly time: 'virtual' | 'real';
  readonly runsUserCode?: true;
  /**
   * The command-line options that repeat this choice of the simulator or real processes, for printing a rerun
   * command.
   */
  readonly options: readonly string[];
  /**
   * Returns an error message for each command-line option that does not fit the scenario, such as a
   * `--replica` id that the scenario lacks.
   */
  readonly mismatches: (scenario: Scenario) => readonly string[];
  /** Records the run behind a result. Absent if calling the runner again with `observe` does that. */
  readonly show?: (result: RunResult) => Promise<ShownRun>;
  /** Resolves once an interrupted run has removed its processes and files. */
  readonly cleanedUp?: () => Promise<void>;
}

const TOXIPROXY_TIMEOUT_MS = 5_000;

/**
 * Returns where scenarios will run (the simulator or real processes), as the command-line options select. If
 * an option is invalid, appends an error message to `problems` and returns null.
 */
export async function chooseWorld(
  { world = 'simulated', toxiproxy, replica = [] }: Pick<RunArguments, 'world' | 'toxiproxy' | 'replica'>,
  simulated: Runner,
  problems: string[],
): Promise<ChosenWorld | null> {
  const problemsBefore = problems.length;
  if (world === 'simulated') {
    if (toxiproxy !== undefined) problems.push('--toxiproxy: requires --world processes');
    if (replica.length > 0) problems.push('--replica: requires --world processes');
    if (problems.length > problemsBefore) return null;
    return {
      runner: simulated,
      time: 'virtual',
      options: [],
      mismatches: (scenario) => findMissingWorkers(scenario),
    };
  }
  if (world !== 'processes') {
    problems.push(`--world: found ${JSON.stringify(world)}, expected simulated or processes`);
  }
  if (toxiproxy !== undefined) problems.push(...(await validateToxiproxy(toxiproxy)));
  const builds = new Map<NodeId, string[]>();
  const buildProblems = new Map<string, string | null>();
  for (const text of replica) {
    const [, id = '', path = ''] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    const build = join(resolve(path), 'dist');
    if (id === '') {
      problems.push(`--replica: found ${JSON.stringify(text)}, expected <id>=<folder of another build>`);
      continue;
    }
    if (!buildProblems.has(build)) buildProblems.set(build, await validateBuild(path, build));
    const problem = buildProblems.get(build) ?? null;
    if (problem === null) builds.set(id, [...(builds.get(id) ?? []), build]);
    else problems.push(`--replica ${id}: ${problem}`);
  }
  if (problems.length > problemsBefore) return null;
  const repeatOptions = [
    '--world',
    'processes',
    ...(toxiproxy === undefined ? [] : ['--toxiproxy', toxiproxy]),
    ...replica.flatMap((text) => ['--replica', text]),
  ];
  const { runOnProcesses } = await import('../../../lab/scenarios/runner/run-on-processes.ts');
  return {
    time: 'real',
    options: repeatOptions,
    mismatches: (scenario) => {
      const { name, cluster } = scenario;
      const ofWorkers = findMissingWorkers(scenario);
      if (ofWorkers.length > 0) return ofWorkers;
      const obstacle = whyNotRunnable(scenario);
      if (obstacle !== null)
        return [
          `--world processes: scenario ${name} cannot run, because ${obstacle}. Run it in the simulator.`,
        ];
      const ids = idsUpTo(cluster.replicas + cluster.spares);
      return [...builds.keys()]
        .filter((id) => !ids.includes(id))
        .map(
          (id) => `--replica ${id}: scenario ${name} has no such replica; its replicas are ${ids.join(', ')}`,
        );
    },
    runner: async (scenario, options) => {
      const result = await runOnProcesses(scenario, { ...options, toxiproxy, builds });
      return { ...result, again: replayCommand(result, repeatOptions) };
    },
  };
}

async function validateBuild(path: string, build: string): Promise<string | null> {
  const { checkBuildLoads, libraryFiles } = await import('../../../lab/worlds/world/processes/builds.ts');
  if (libraryFiles(build).length === 0)
    return `found no build in ${path}, expected an installed package or a built clone of Kontiki`;
  const problem = await checkBuildLoads(build);
  if (problem === null) return null;
  return `the build in ${path} cannot be run (${problem}): expected a build of Kontiki with its dependencies installed`;
}

/**
 * Checks that a Toxiproxy answers at the URL given with `--toxiproxy`, and returns any error messages.
 * Without this check, a wrong URL would only be noticed after all replica processes had started.
 */
export async function validateToxiproxy(url: string): Promise<string[]> {
  const found = `--toxiproxy: found ${JSON.stringify(url)}`;
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    return [`${found}, expected the URL of the Toxiproxy API, such as http://localhost:8474`];
  }
  try {
    const signal = AbortSignal.timeout(TOXIPROXY_TIMEOUT_MS);
    const body: unknown = JSON.parse(await callToxiproxy('GET', new URL('/version', url).href, { signal }));
    if (typeof body === 'object' && body !== null && 'version' in body) return [];
    return [`${found}, but the server there is not a Toxiproxy`];
  } catch (error) {
    if (error instanceof Refusal && error.status === 401)
      return [`${found}, but the server there requires a token: set TOXIPROXY_AUTH_TOKEN to that token`];
    return [`${found}, but no Toxiproxy answers there: start one, or omit the option`];
  }
}
