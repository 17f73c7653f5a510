import { duration, integer, section, size } from '../../../model/scenario/settings.ts';
import type { Feature } from '../contract.ts';
import { conflictsOfOwnHosts } from '../own-hosts/faults.ts';
import { generateTenants } from './generate.ts';
import { SimulatedTenants } from './simulated-tenants.ts';

const tenants = section({
  groups: integer(3, 6).default(4).describe('The number of groups on each host.'),
  heap: size('32MiB')
    .refine((bytes) => bytes <= 64 * 2 ** 20, { error: 'at most 64MiB' })
    .prefault('32MiB')
    .describe(
      'The heap of the last host, from 32MiB to 64MiB. Each host before it has 4MiB more than the next.',
    ),
  'migrate-at': duration({ positive: true })
    .prefault('1s')
    .describe('When all groups begin to activate a version that rewrites their rows.'),
})
  .transform(({ groups, heap, 'migrate-at': migrateAtMs }) => ({ groups, heapBytes: heap, migrateAtMs }))
  .optional()
  .describe(
    'Each machine also runs a host whose groups are definitions that fill one small heap, and migrate together. Only in the simulator.',
  );

/** `workload.tenants`. See docs/internals/lab-features.md#tenants. */
export const tenantsFeature: Feature = {
  name: 'tenants',
  settings: { workload: { tenants } },
  findConflicts: (scenario) => conflictsOfOwnHosts(scenario, 'tenants'),
  generateAlone: generateTenants,
  isUsed: ({ workload }) => 'tenants' in workload,
  excludes: 'all',
  situations: {
    'src/definition/replica/plugin/memory/migration-slot.js': {
      'a group waits for a migration slot': 'this.#waiting = { ended, end };',
      'a stalled migration loses its slot': ['this.#isStalled = isStalled;', 'isStalled'],
    },
    'src/node/memory/memory-guard.js': {
      'the groups of a thread fill its heap together': [
        'this.#isOwnShortage = isOwnShortage;',
        'isOwnShortage',
      ],
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.tenants`: no tenants run': workload.tenants !== undefined,
  }),
  simulate: (run) =>
    run.scenario.workload.tenants && new SimulatedTenants(run, run.scenario.workload.tenants),
};
