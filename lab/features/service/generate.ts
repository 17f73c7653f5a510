import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { generateLoss, type Loss } from '../../generators/generate-loss.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { serviceParts } from './parts/list.ts';

const DURATION_MS = 8000;
const MIGRATION_NUMBERS_MAX = 9;
const LOSSES: readonly Loss[] = [
  'wipe',
  'unmount',
  'rot',
  'rot',
  'old-volume',
  'old-volume',
  'old-volume-twice',
];

/** Generates a scenario with a service on three machines. It does not depend on whether an SQLite driver is installed. */
export function generateService(random: SimulatedRandom): ScenarioDocument {
  return serviceParts.reduce(
    (document, part) =>
      part.generate?.(random.stream(`${part.name} ${random.integer(0, 2 ** 30)}`), document) ?? document,
    generateBase(random),
  );
}

function generateBase(random: SimulatedRandom): ScenarioDocument {
  const victim = pick(random, ['n1', 'n2', 'n3']);
  const loss = random.chance(600) ? generateLoss(random, LOSSES, victim, DURATION_MS / 1000) : [];
  const clients = pick(random.stream('client instances'), [0, 0, 1, 2]);
  return {
    name: 'service',
    cluster: {
      replicas: 3,
      snapshots: { entries: pick(random, [20, 60, 200]), 'keep-entries': pick(random, [0, 10]) },
      ...(random.chance(300) ? { sessions: { max: random.integer(4, 17) } } : {}),
      ...(random.chance(500) ? { slices: { steps: 50 } } : {}),
      ...(random.chance(150) ? { codec: 'gzip' } : {}),
      ...(loss.length > 0 && random.chance(500) ? { segment: '4KiB', scrub: '2s' } : {}),
    },
    network: {},
    disk: {},
    workload: {
      clients: 1,
      'operations-per-second': 2,
      keys: 1,
      'lost-answers': '1%',
      sessions: true,
      service: { jobs: random.chance(500), ...(clients > 0 && { clients }) },
    },
    duration: DURATION_MS / 1000,
    timeline: [
      ...loss,
      ...generateFaults(random),
      ...generateDeploys(random),
      ...generateWriterFaults(random),
      ...generateRestores(random.stream('restores')),
      ...generateDeletions(random.stream('deletions'), loss.length === 0 ? victim : null),
    ],
    expect: { 'recovery-within': '30s' },
  };
}

/** Generates faults that follow one another. */
function generateFaults(random: SimulatedRandom): StepDocument[] {
  const steps: StepDocument[] = [];
  const period = (): number => random.integer(1, pick(random, [200, 1500, 4000]));
  let at = random.integer(0, 1500);
  for (let forMs = period(); at + forMs < DURATION_MS; forMs = period()) {
    const on = pick(random, ['n1', 'n2', 'n3']);
    const fault = pick<Settings>(random, [
      { crash: { on, power: random.chance(500) } },
      { crash: { on: pick(random, [on, 'all']), power: random.chance(500) } },
      { pause: on },
      { suspend: on },
      { partition: on },
      { partition: { on, direction: pick(random, ['incoming', 'outgoing']) } },
      { network: { on, latency: '0ms..300ms' } },
      { network: { on, loss: '20%', duplicate: '30%' } },
      {
        disk: { on, ...pick<Settings>(random, [{ hang: true }, { full: true }, { latency: '10ms..50ms' }]) },
      },
      { clock: { on: 'n1', offset: pick(random, ['+5s', '-1s']) } },
    ]);
    steps.push({ at, for: forMs, fault });
    if (random.chance(100))
      steps.push({ at: at + forMs, fault: { disk: { on, fail: pick(random, ['read', 'write', 'sync']) } } });
    at += forMs + random.integer(1, 1500);
  }
  return steps;
}

/** A release adds a file, which sorts anywhere as after a merge, or is an earlier release as in a rollback. */
function generateDeploys(random: SimulatedRandom): StepDocument[] {
  const times = Array.from({ length: random.integer(0, 5) }, () => random.integer(0, DURATION_MS));
  const releases: number[][] = [[]];
  const mistakes = random.stream('doubtful files');
  return times
    .sort((a, b) => a - b)
    .map((at) => {
      const added = [...new Set([...(releases.at(-1) ?? []), random.integer(1, MIGRATION_NUMBERS_MAX + 1)])];
      const migrations = random.chance(800) ? added : pick(random, releases);
      releases.push(migrations);
      const deploy = {
        on: pick(random, ['all', 'all', 'all', 'n1', ['n2', 'n3']]),
        migrations: [...migrations],
        ...(random.chance(150) ? { renamed: true } : {}),
        ...(mistakes.chance(200) ? { doubtful: pick(mistakes, ['undo', 'copy', 'space']) } : {}),
        ...(random.chance(200) ? { 'lose-database': true } : {}),
      };
      return { at, fault: { deploy } };
    });
}

/** Five deaths at one entry would rightly stop a replica. */
function generateWriterFaults(random: SimulatedRandom): StepDocument[] {
  return Array.from({ length: random.integer(0, 5) }, () => ({
    at: random.integer(1000, DURATION_MS),
    fault: { writer: { on: pick(random, ['all', 'all', 'n1']), do: pick(random, ['kill', 'fail-trial']) } },
  }));
}

/** @param victim - Null if a machine loses data already. */
function generateDeletions(random: SimulatedRandom, victim: string | null): StepDocument[] {
  const at = random.integer(2000, DURATION_MS);
  return [
    ...(victim !== null && random.chance(500) ? [{ at, fault: { 'delete-directory': { on: victim } } }] : []),
    ...(random.chance(250) ? [{ at, fault: { restore: { on: 'all', source: 'memory' } } }] : []),
  ];
}

function generateRestores(random: SimulatedRandom): StepDocument[] {
  return Array.from({ length: pick(random, [0, 0, 1, 2]) }, () => ({
    at: random.integer(2000, DURATION_MS),
    fault: {
      restore: {
        on: pick(random, ['all', 'all', 'n1', 'n2']),
        source: pick(random, ['backup', 'backup', 'survivor']),
      },
    },
  }));
}
