import { duration, flag, section, size } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';
import { conflictsOfOwnHosts, generateFaults } from '../own-hosts/faults.ts';
import { SimulatedArchive } from './simulated-archive.ts';

const DURATION_MS = 12_000;
const SERVICE_DURATION_MS = 7000;

const archive = section({
  faults: flag()
    .default(true)
    .describe(
      "The archive's machine crashes, loses power, fills its disk, steps its date, and stops the archive.",
    ),
  keep: duration({ positive: true })
    .optional()
    .describe("The archive's `keepMs`. Default: it deletes nothing."),
  'file-size': size('1KiB')
    .optional()
    .describe('The size at which the archive begins a new file, and may take a new backup. Default: 16MiB.'),
  upgrade: flag()
    .default(false)
    .describe('After the timeline, a version with a migration is activated. Not for a service.'),
  restore: flag()
    .default(false)
    .describe(
      'After the timeline, a moment replaces the cluster while the archive goes on. Not for a service.',
    ),
})
  .transform(({ keep: keepMs, 'file-size': fileBytes, ...others }) => ({ ...others, keepMs, fileBytes }))
  .optional()
  .describe(
    'An archive on a machine of its own follows the service, or else a definition on a further host of each machine. Only in the simulator.',
  );

/** `workload.archive`. See docs/internals/lab-features.md#the-archive. */
export const archiveFeature: Feature = {
  name: 'archive',
  settings: { workload: { archive } },
  findConflicts: (scenario) =>
    conflictsOfOwnHosts(scenario, 'archive').filter(({ path }) => path.join() !== 'workload,service'),
  generateAlone,
  isUsed: ({ workload }) => 'archive' in workload,
  excludes: 'all',
  situations: {
    'src/service/archive/resumption.js': { 'an archive resumes a series': 'const bytes = spans.reduce(' },
    'src/service/archive/retention.js': {
      'an archive deletes a series': ['deleted.push(...older);', 'older.length > 0'],
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.archive`: no archive runs': workload.archive !== undefined,
  }),
  simulate(run) {
    const { archive: spec, service } = run.scenario.workload;
    return spec === undefined || service !== undefined ? undefined : new SimulatedArchive(run, spec);
  },
};

function generateAlone(random: SimulatedRandom): ScenarioDocument {
  const isService = random.chance(150);
  const durationMs = isService ? SERVICE_DURATION_MS : DURATION_MS;
  const settings = {
    faults: random.chance(900),
    ...(random.chance(600) && { keep: pick(random, ['500ms', '2s', '5s']) }),
    ...(random.chance(850) && { 'file-size': pick(random, ['1KiB', '4KiB', '8KiB']) }),
    ...(!isService && { upgrade: random.chance(250), restore: random.chance(250) }),
  };
  return {
    name: 'archive',
    cluster: {
      replicas: 3,
      'election-timeout': '300ms..600ms',
      heartbeat: '100ms',
      snapshots: { entries: pick(random, [15, 40]), 'keep-entries': pick(random, [0, 0, 10]) },
    },
    network: random.chance(500) ? { latency: '1ms..10ms' } : {},
    disk: {},
    workload: {
      clients: 1,
      'operations-per-second': isService ? 5 : 1,
      keys: 1,
      archive: settings,
      ...(isService && { service: { alone: true } }),
    },
    duration: durationMs / 1000,
    // Only a run without faults of the members shows that each of them holds the log.
    timeline: random.chance(300) ? [] : generateFaults(random, random.integer(500, 5000), durationMs),
    expect: {},
  };
}
