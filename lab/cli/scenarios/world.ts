import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { NodeId } from '../../../src/raft/identity.ts';
import { replayCommand } from '../../report/replay.ts';
import { idsUpTo } from '../../scenario/checks/membership-checks.ts';
import type { ChosenWorld, InvalidWorld, Runner } from './runner.ts';

/** The command-line options that choose between the simulator and real processes, before validation. */
export interface WorldArguments {
  readonly world?: string | undefined;
  readonly toxiproxy?: string | undefined;
  readonly replica?: readonly string[] | undefined;
}

const TOXIPROXY_TIMEOUT_MS = 5_000;

export async function chooseWorld(
  { world = 'simulated', toxiproxy, replica = [] }: WorldArguments,
  simulated: Runner,
): Promise<ChosenWorld | InvalidWorld> {
  const problems: string[] = [];
  if (world === 'simulated') {
    for (const [option, given] of [
      ['--toxiproxy', toxiproxy !== undefined],
      ['--replica', replica.length > 0],
    ] as const) {
      if (given) problems.push(`${option}: requires --world processes`);
    }
    return problems.length > 0
      ? { ok: false, problems }
      : { ok: true, runner: simulated, time: 'virtual', options: [], mismatches: () => [] };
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
  if (problems.length > 0) return { ok: false, problems };
  const repeatOptions = [
    '--world',
    'processes',
    ...(toxiproxy === undefined ? [] : ['--toxiproxy', toxiproxy]),
    ...replica.flatMap((text) => ['--replica', text]),
  ];
  const { runOnProcesses } = await import('../../world/processes/run-scenario.ts');
  return {
    ok: true,
    time: 'real',
    options: repeatOptions,
    mismatches: ({ name, cluster }) => {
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
  if (!existsSync(join(build, 'src', 'index.js')))
    return `found no build in ${path}, expected a folder with dist/src/index.js`;
  const { checkBuildLoads } = await import('../../world/processes/check-build.ts');
  const problem = await checkBuildLoads(build);
  if (problem === null) return null;
  return `the build in ${path} cannot be run (${problem}): expected a build of Kontiki with its dependencies installed`;
}

/**
 * Checks that a Toxiproxy answers at the URL. Otherwise a wrong URL would only be noticed after all processes
 * have started.
 */
async function validateToxiproxy(url: string): Promise<string[]> {
  const found = `--toxiproxy: found ${JSON.stringify(url)}`;
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    return [`${found}, expected the URL of the Toxiproxy API, such as http://localhost:8474`];
  }
  try {
    const response = await fetch(new URL('/version', url), {
      signal: AbortSignal.timeout(TOXIPROXY_TIMEOUT_MS),
    });
    const body: unknown = await response.json();
    if (typeof body === 'object' && body !== null && 'version' in body) return [];
    return [`${found}, but the server there is not a Toxiproxy`];
  } catch {
    return [`${found}, but no Toxiproxy answers there: start one, or omit the option`];
  }
}
