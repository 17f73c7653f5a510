import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { generateLoss, type Loss } from '../../generators/generate-loss.ts';
import { drawRegions } from '../distance/feature.ts';
import { serviceParts } from './parts/list.ts';
import { withSettings } from './parts/with-settings.ts';
import { mistakes } from './schema.ts';

const DURATION_MS = 8000;
const MIGRATION_NUMBERS_MAX = 9;
const MEMBERS = ['n1', 'n2', 'n3'];
const LEADERS = ['leader of sql', 'leader of sql', 'leader of default'];
const MACHINE_LEADERS = ['leader of machine', 'leader of machine', 'leader of machine'];
const CLIENT_MACHINE = 'n5';
const TCP = [{}, { buffer: '8KiB', resets: '0.1%' }, { 'dns-timeout': '1s' }];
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

/** Generates a service whose ledger replicates writes and is watched. Most have no SQL, which would take most of their time. */
export function generateServiceWrites(random: SimulatedRandom): ScenarioDocument {
  const base = generateBase(random, { leaders: MACHINE_LEADERS, alonePerMille: 1000 });
  const sql = random.chance(150);
  const document = withSettings(base, { sql, definition: true, replicate: 'writes', watches: true });
  const steps = base.timeline.filter(({ fault }) => sql || !('writer' in fault));
  return {
    ...document,
    cluster: { ...document.cluster, ...(random.chance(500) && { failover: {} }) },
    workload: { ...document.workload, bursts: { every: '3s' } },
    // The instances first get a second to open watches and set timers, so that the faults have something to break.
    duration: base.duration + 1,
    timeline: steps.map((step) => ({ ...step, at: step.at + 1000 })),
  };
}

function generateBase(
  random: SimulatedRandom,
  { leaders = LEADERS, alonePerMille = 900 } = {},
): ScenarioDocument {
  const victim = pick(random, MEMBERS);
  // Beside the key-value cluster, the faults begin before the service has started.
  const alone = random.chance(alonePerMille);
  // A member that forgets a membership change is outside the fault model.
  const changes = alone && random.chance(250) ? generateChanges(random, victim) : [];
  const loss =
    changes.length === 0 && random.chance(600)
      ? generateLoss(random, LOSSES, victim, DURATION_MS / 1000)
      : [];
  const service = generateSettings(random, alone);
  const clientMachines = 'clients-on' in service ? [CLIENT_MACHINE] : [];
  const clients = alone
    ? { clients: 2, 'operations-per-second': 5, 'reads-at': 'each' }
    : { clients: 1, 'operations-per-second': 2, sessions: true };
  return {
    name: 'service',
    cluster: {
      replicas: MEMBERS.length,
      ...(changes.length + clientMachines.length > 0 && { spares: 2 }),
      ...generateLimits(random, loss.length > 0),
    },
    network: generateNetwork(random, alone),
    disk: {},
    workload: { ...clients, keys: 1, 'lost-answers': '1%', service },
    duration: DURATION_MS / 1000,
    timeline: [
      ...loss,
      ...changes,
      ...generateFaults(random, [...MEMBERS, ...leaders, ...clientMachines]),
      ...generateDeploys(random),
      ...generateWriterFaults(random),
      ...generateRestores(random.stream('restores')),
      ...generateDeletions(random.stream('deletions'), loss.length + changes.length === 0 ? victim : null),
    ],
    expect: { 'recovery-within': '30s' },
  };
}

function generateSettings(random: SimulatedRandom, alone: boolean): Settings {
  const clients = pick(random, [0, 0, 1, 2]);
  return {
    ...(alone && { alone }),
    jobs: random.chance(500),
    ...(clients > 0 && { clients }),
    ...(alone && clients > 0 && random.chance(600) && { 'clients-on': CLIENT_MACHINE }),
    ...(random.chance(350) && { isolate: true }),
  };
}

function generateNetwork(random: SimulatedRandom, alone: boolean): Settings {
  return {
    ...(alone && random.chance(200) && { tcp: pick(random, TCP) }),
    ...(random.chance(200) && {
      latency: pick(random, ['1ms..30ms', '1ms..100ms']),
      regions: drawRegions(random),
    }),
  };
}

function generateLimits(random: SimulatedRandom, losesData: boolean): Settings {
  return {
    snapshots: { entries: pick(random, [20, 60, 200]), 'keep-entries': pick(random, [0, 10]) },
    ...(random.chance(300) ? { sessions: { max: random.integer(4, 17) } } : {}),
    ...(random.chance(500) ? { slices: { steps: 50 } } : {}),
    ...(random.chance(150) ? { codec: 'gzip' } : {}),
    ...(losesData && random.chance(500) ? { segment: '4KiB', scrub: '2s' } : {}),
  };
}

/** Most changes replace a machine that is down or cut off, and that returns with its disk. */
function generateChanges(random: SimulatedRandom, victim: string): StepDocument[] {
  const at = random.integer(0, 2000);
  const replace = { at: at + 1, fault: { membership: { replace: { [victim]: 'n4' } } } };
  const add = { at, fault: { membership: { add: 'n4' } } };
  const outage = {
    at,
    for: random.integer(2000, 6000),
    fault: { [pick(random, ['crash', 'crash', 'partition', 'pause'])]: victim },
  };
  const remove = { at: at + 2000, fault: { membership: { remove: victim } } };
  return pick<StepDocument[]>(random, [
    [outage, replace],
    [outage, replace],
    [outage, replace],
    [replace],
    [add],
    [add, remove],
  ]);
}

/** Generates faults that follow one another. */
function generateFaults(random: SimulatedRandom, targets: readonly string[]): StepDocument[] {
  const steps: StepDocument[] = [];
  const period = (): number => random.integer(1, pick(random, [200, 1500, 4000]));
  let at = random.integer(0, 1500);
  for (let forMs = period(); at + forMs < DURATION_MS; forMs = period()) {
    const on = pick(random, targets);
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
  const times = Array.from({ length: pick(random, [0, 2, 2, 3]) }, () => random.integer(0, DURATION_MS));
  const releases: number[][] = [[]];
  return times
    .sort((a, b) => a - b)
    .map((at, position) => {
      // A merge is a test only if a file with a higher number has been applied.
      if (position === 0) {
        const migrations = [random.integer(6, MIGRATION_NUMBERS_MAX + 1)];
        releases.push(migrations);
        return { at, fault: { deploy: { on: 'all', migrations } } };
      }
      const added = [...new Set([...(releases.at(-1) ?? []), random.integer(1, MIGRATION_NUMBERS_MAX + 1)])];
      const migrations = random.chance(800) ? added : pick(random, releases);
      releases.push(migrations);
      const deploy = {
        on: pick(random, ['all', 'all', 'all', 'n1', ['n2', 'n3']]),
        migrations: [...migrations],
        ...(random.chance(300) ? { renamed: true } : {}),
        ...(random.chance(600) ? { doubtful: pick(random, mistakes) } : {}),
        ...(random.chance(300) ? { 'lose-database': true } : {}),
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
        faults: random.chance(600),
      },
    },
  }));
}
