import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { NodeId } from '../../src/raft/identity.ts';
import { replayCommand } from '../report/replay.ts';
import { idsUpTo } from '../scenario/membership-checks.ts';
import type { ChosenWorld, MistakenWorld, Runner } from './runner.ts';

/** The command-line options that choose between the simulator and real processes, before validation. */
export interface WorldArguments {
  readonly world?: string | undefined;
  readonly toxiproxy?: string | undefined;
  readonly replica?: readonly string[] | undefined;
}

const ANSWERS_WITHIN_MS = 5_000;

export async function chooseWorld(
  { world = 'simulated', toxiproxy, replica = [] }: WorldArguments,
  simulated: Runner,
): Promise<ChosenWorld | MistakenWorld> {
  const mistakes: string[] = [];
  if (world === 'simulated') {
    for (const [option, given] of [
      ['--toxiproxy', toxiproxy !== undefined],
      ['--replica', replica.length > 0],
    ] as const) {
      if (given) mistakes.push(`${option}: requires --world processes`);
    }
    return mistakes.length > 0
      ? { ok: false, mistakes }
      : { ok: true, runner: simulated, time: 'virtual', options: [], misfits: () => [] };
  }
  if (world !== 'processes') {
    mistakes.push(`--world: found ${JSON.stringify(world)}, expected simulated or processes`);
  }
  if (toxiproxy !== undefined) mistakes.push(...(await toxiproxyMistakes(toxiproxy)));
  const builds = new Map<NodeId, string[]>();
  const sound = new Map<string, string | null>();
  for (const text of replica) {
    const [, id = '', path = ''] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    const build = join(resolve(path), 'dist');
    if (id === '') {
      mistakes.push(`--replica: found ${JSON.stringify(text)}, expected <id>=<folder of another build>`);
      continue;
    }
    if (!sound.has(build)) sound.set(build, await buildMistake(path, build));
    const mistake = sound.get(build) ?? null;
    if (mistake === null) builds.set(id, [...(builds.get(id) ?? []), build]);
    else mistakes.push(`--replica ${id}: ${mistake}`);
  }
  if (mistakes.length > 0) return { ok: false, mistakes };
  const again = [
    '--world',
    'processes',
    ...(toxiproxy === undefined ? [] : ['--toxiproxy', toxiproxy]),
    ...replica.flatMap((text) => ['--replica', text]),
  ];
  const { runOnProcesses } = await import('../world/processes/run-scenario.ts');
  return {
    ok: true,
    time: 'real',
    options: again,
    misfits: ({ name, cluster }) => {
      const ids = idsUpTo(cluster.replicas + cluster.spares);
      return [...builds.keys()]
        .filter((id) => !ids.includes(id))
        .map(
          (id) => `--replica ${id}: scenario ${name} has no such replica; its replicas are ${ids.join(', ')}`,
        );
    },
    runner: async (scenario, options) => {
      const result = await runOnProcesses(scenario, { ...options, toxiproxy, builds });
      return { ...result, again: replayCommand(result, again) };
    },
  };
}

async function buildMistake(path: string, build: string): Promise<string | null> {
  if (!existsSync(join(build, 'src', 'index.js')))
    return `found no build in ${path}, expected a folder with dist/src/index.js`;
  const { mistakeInBuild } = await import('../world/processes/mistake-in-build.ts');
  const mistake = await mistakeInBuild(build);
  if (mistake === null) return null;
  return `the build in ${path} cannot be run (${mistake}): expected a build of Kontiki with its dependencies installed`;
}

/**
 * Checks that a Toxiproxy answers at the URL. Otherwise a wrong URL would only be noticed after all processes
 * have started.
 */
async function toxiproxyMistakes(url: string): Promise<string[]> {
  const found = `--toxiproxy: found ${JSON.stringify(url)}`;
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    return [`${found}, expected the URL of the Toxiproxy API, such as http://localhost:8474`];
  }
  try {
    const answer = await fetch(new URL('/version', url), { signal: AbortSignal.timeout(ANSWERS_WITHIN_MS) });
    const told: unknown = await answer.json();
    if (typeof told === 'object' && told !== null && 'version' in told) return [];
    return [`${found}, but the server there is not a Toxiproxy`];
  } catch {
    return [`${found}, but no Toxiproxy answers there: start one, or omit the option`];
  }
}
