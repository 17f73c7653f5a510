import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import { integer, section } from '../../../model/scenario/settings.ts';
import type { Feature } from '../contract.ts';
import { generatePlacement } from './generate.ts';
import { PlacedHosts } from './placed-hosts.ts';
import { PlacementChecker } from './placement-checker.ts';

const placement = section({
  operators: integer(1, 10).default(2).describe('The number of operators, who work at the same time.'),
  zones: integer(1, 10).optional().describe('The number of zones, which the hosts declare in turn.'),
  replicas: integer(1, 9)
    .optional()
    .describe('Operators switch the number of voters between this one and `cluster.replicas`.'),
})
  .optional()
  .describe(
    'Operators move the `groups` between the hosts with `admin.hosts`, and are interrupted at random. The `spares` run as empty hosts. Only in the simulator.',
  );

/**
 * `workload.placement`: operators who move groups between hosts.
 * See docs/internals/lab-features.md#placement.
 */
export const placementFeature: Feature = {
  name: 'placement',
  settings: { workload: { placement } },
  findConflicts,
  // Most other features conflict with placement, so it takes over a whole scenario.
  generateLast: (random, document) =>
    random.chance(10) ? { ...generatePlacement(random), name: document.name } : document,
  isUsed: ({ workload }) => 'placement' in workload,
  excludes: 'all',
  focusPerMille: 30,
  situations: {
    'src/client/hosts/steps.js': {
      "a group's leader is moved": 'if (this.#leader === from && this.#configuration.voters.length > 1)',
      'an interrupted move is resumed': 'if (this.#configuration.learners.some(({ id }) => id === host))',
    },
  },
  properties: ({ workload }) => ({
    [PlacementChecker.checker]:
      workload.placement !== undefined &&
      'Groups have the requested number of voters, no needed copy is deleted, drained hosts stay safe to stop, and one rebalance finishes what was interrupted (docs/reference/groups.md).',
  }),
  notOnProcesses: ({ workload }) => ({
    '`workload.placement`: no group is moved': workload.placement !== undefined,
  }),
  simulate: (run) => run.scenario.workload.placement && new PlacedHosts(run, run.scenario.workload.placement),
};

/** The settings and steps whose drivers or checkers expect a group to stay where it is. */
const excludedSettings = [
  ['cluster', 'hooks'],
  ['cluster', 'persistence'],
  ['network', 'tcp'],
  ['workload', 'calls'],
  ['workload', 'coordination'],
  ['workload', 'definition'],
] as const;
const excludedFaults: readonly Fault['kind'][] = ['group', 'drill', 'upgrade', 'consistency', 'unmount'];

function findConflicts({ written, groups, timeline }: PartialScenario): Contradiction[] {
  if (written.workload.placement === undefined) return [];
  if (groups === 1) return [{ path: ['workload', 'placement'], expected: '`cluster.groups` of at least 2' }];
  const paths = [
    ...excludedSettings.filter(([part, key]) => written[part][key] !== undefined),
    ...timeline
      .filter(({ step: { fault } }) => excludedFaults.includes(fault.kind) || 'moves' in fault)
      .map(({ faultPath }) => faultPath),
  ];
  return paths.map((path) => ({ path, expected: 'this only without `workload.placement`' }));
}
