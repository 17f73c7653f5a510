import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';
import { refusalsChecker, refusalsProperty } from '../../../worlds/checkers/liveness/refusal-causes.ts';
import type { Feature } from '../contract.ts';
import { withLastingFaults } from './generate.ts';
import { withLastingLinks } from './generate-links.ts';
import { majorityServes } from './lasting-faults.ts';
import { SimulatedProgress } from './simulated-progress.ts';

/** `expect.majority-serves-within` and `expect.refusals-have-causes`. See docs/internals/progress.md. */
export const progressFeature: Feature = {
  name: 'progress',
  findConflicts,
  // An aim would drop the faults that stay, so they are added last.
  generateLast: withLastingFaults,
  isUsed: ({ expect }) => 'majority-serves-within' in expect,
  excludes: ['coordination'],
  situations: {
    'lab/scenarios/features/progress/lasting-faults.js': {
      'a majority serves every call while a fault stays':
        'this.#run.examined.add(serviceChecker).add(majorityServes);',
    },
    'src/node/proposals/proposal-gate.js': {
      'a leader that is behind holds commands back': 'if (admitted < count)',
      'a member holds one of its own commands': 'this.#parts.queue.held.add(proposal);',
    },
  },
  properties: ({ expect }) => ({
    [refusalsChecker]: expect.refusalsHaveCauses === true && refusalsProperty,
    [majorityServes]:
      expect.majorityServesWithinMs !== undefined &&
      `Within ${expect.majorityServesWithinMs} ms, a healthy majority serves every call beside the faults that stay.`,
  }),
  notOnProcesses: ({ expect }) => ({
    '`expect.majority-serves-within`: it is not checked': expect.majorityServesWithinMs !== undefined,
    '`expect.refusals-have-causes`: it is not checked': expect.refusalsHaveCauses === true,
  }),
  simulate(run) {
    const { majorityServesWithinMs, refusalsHaveCauses } = run.scenario.expect;
    return majorityServesWithinMs !== undefined || refusalsHaveCauses
      ? new SimulatedProgress(run)
      : undefined;
  },
};

/** Draws further faults that stay, which `progressFeature` checks. */
export const lastingLinksFeature: Feature = { name: 'lasting links', vary: withLastingLinks };

/** Makes every generated scenario require causes for refusals, which `progressFeature` checks. */
export const refusalsFeature: Feature = {
  name: 'refusals',
  generateLast: (_, document) => ({
    ...document,
    expect: { ...document.expect, 'refusals-have-causes': true },
  }),
};

/** A forwarded command fails with `OutcomeUnknown` if its message is lost, and these workloads cannot be made light. */
function findConflicts({ written: { network, workload }, expect }: PartialScenario): Contradiction[] {
  if (expect?.majorityServesWithinMs === undefined) return [];
  const given: [unknown, Contradiction['path']][] = [
    [network.loss, ['network', 'loss']],
    [[network.links].flat().find((link) => Object(link).loss !== undefined), ['network', 'links']],
    [Object(network.tcp).resets, ['network', 'tcp', 'resets']],
    [workload.coordination, ['workload', 'coordination']],
    [workload.definition, ['workload', 'definition']],
    [workload.placement, ['workload', 'placement']],
  ];
  return given.flatMap(([value, path]) =>
    value === undefined ? [] : { path, expected: 'this only without `expect.majority-serves-within`' },
  );
}
