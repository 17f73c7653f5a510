import { expecting, flag, integer, section, size } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';
import { conflictsOfOwnHosts, generateFaults } from '../own-hosts/faults.ts';
import { SimulatedQueues } from './simulated-queues.ts';

const DURATION_MS = 5000;
const RESTART_OF_ALL: StepDocument = { at: 1800, for: 50, fault: { crash: { on: 'all', power: false } } };

const queues = section({
  workers: integer(1, 8)
    .default(3)
    .describe('The number of processes that work on the queue and hold leases.'),
  'command-size': size('1KiB').optional().describe("The hosts' `commandBytesMax`, of at least 1KiB."),
  shortage: flag().default(false).describe('The producer fills a small heap, which stays full.'),
  deploys: flag()
    .default(false)
    .describe('Until the faults end, some hosts start with code that lacks the queue.'),
  restore: flag()
    .default(false)
    .describe('After the timeline, a backup replaces the cluster while the workers go on.'),
})
  .refine(
    (given) => !given.shortage || given['command-size'] === undefined,
    expecting('`command-size` only without `shortage`'),
  )
  .transform(({ 'command-size': commandBytes, ...others }) => ({ ...others, commandBytes }))
  .optional()
  .describe(
    'Each machine also runs a host with a definition that has a queue and leases, whose workers crash, pause and lose answers. Only in the simulator.',
  );

/** `workload.queues`. See docs/internals/lab-features.md#queues-and-leases. */
export const queuesFeature: Feature = {
  name: 'queues',
  settings: { workload: { queues } },
  findConflicts: (scenario) => conflictsOfOwnHosts(scenario, 'queues'),
  generateAlone,
  isUsed: ({ workload }) => 'queues' in workload,
  excludes: 'all',
  situations: {
    'src/definition/replica/queues/queue-entry.js': {
      'the end of a lease fails an attempt': 'const task = decodeTask(row);',
      'a repeated round returns its tasks': [
        'return [this.#stamp.time, taken,',
        'round <= (lease.round ?? 0) && rows.length > 0',
      ],
    },
    'src/definition/replica/handlers/holders.js': {
      'the fence of the leader refuses a former attempt': 'if (claim?.token !== token',
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.queues`: no queue runs': workload.queues !== undefined,
  }),
  simulate: (run) => run.scenario.workload.queues && new SimulatedQueues(run, run.scenario.workload.queues),
};

function generateAlone(random: SimulatedRandom): ScenarioDocument {
  const limit = pick(random, [
    {},
    {},
    { shortage: true },
    { 'command-size': '1KiB' },
    { 'command-size': pick(random, ['1KiB', '4KiB']) },
  ]);
  const deploys = random.chance(200);
  const restore = random.chance(250);
  return {
    name: 'queues',
    cluster: {
      replicas: 3,
      'election-timeout': '150ms..300ms',
      heartbeat: '50ms',
      // The snapshots of a full heap would take most of the run's real time.
      snapshots: {
        entries: pick(random, 'shortage' in limit ? [1000] : [40, 100, 1000]),
        'keep-entries': pick(random, [0, 10]),
      },
    },
    network: random.chance(500) ? { latency: '1ms..10ms' } : {},
    disk: {},
    workload: {
      clients: 1,
      'operations-per-second': 5,
      keys: 1,
      queues: {
        workers: random.integer(1, 6),
        ...limit,
        ...(deploys && { deploys }),
        ...(restore && { restore }),
      },
    },
    duration: DURATION_MS / 1000,
    timeline: [
      ...(deploys ? [RESTART_OF_ALL] : []),
      ...generateFaults(random, random.integer(deploys ? 2000 : 600, 3000), DURATION_MS),
      ...(random.chance(300) ? [generateDateStep(random)] : []),
    ],
    expect: {},
  };
}

function generateDateStep(random: SimulatedRandom): StepDocument {
  const at = random.integer(0, DURATION_MS - 500);
  const date = `${pick(random, ['', '-'])}${pick(random, ['2s', '2m', '1h', '365d'])}`;
  return {
    at,
    for: random.integer(100, DURATION_MS - at),
    fault: { clock: { on: pick(random, ['n1', 'n2', 'n3', 'all']), date } },
  };
}
