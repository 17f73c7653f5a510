import { z } from 'zod';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import { replicaIds } from '../../../model/scenario/settings.ts';
import type { RangeUs, SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { rangeUs } from '../../../worlds/world/simulated/machine.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';

const regions = z
  .array(replicaIds(), { error: 'a list of regions, such as [[n1, n2], [n3]]' })
  .optional()
  .describe(
    'The machines of each region. Those that are not listed form one more. Links inside a region take the shortest time in `latency`, and each pair of regions gets its own delay from the upper half. Only in the simulator.',
  );

/** `network.regions`: links with unequal delays. All stay within `network.latency`, on which the checkers' deadlines rest. */
export const distanceFeature: Feature = {
  name: 'distance',
  settings: { network: { regions } },
  findConflicts({ written, replicas, spares }) {
    if (written.network.regions !== undefined && written.network.links !== undefined)
      return [
        {
          path: ['network', 'regions'],
          expected: 'no `regions` beside `links`, which give each link its latency',
        },
      ];
    const ids = regions.safeParse(written.network.regions).data?.flat() ?? [];
    const machines = replicas === null || spares === null ? ids : idsUpTo(replicas + spares);
    return ids.every((id, at) => machines.includes(id) && ids.indexOf(id) === at)
      ? []
      : [{ path: ['network', 'regions'], expected: 'replicas or spares of the cluster, each in one region' }];
  },
  generateLast: withRegions,
  notOnProcesses: ({ network }) => ({
    '`network.regions`: all links are alike': network.regions !== undefined,
  }),
  simulate: (run) => void (run.scenario.network.regions && placeMachines(run, run.scenario.network.regions)),
};

/** Places half of the clusters with slow links in regions. Without tight limits, those can be on different continents. */
function withRegions(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, network, workload } = document;
  const longest = /\.\.(\d+ms)$/.exec(String(network.latency))?.[1];
  if (longest === undefined || cluster.replicas < 2 || 'service' in workload || random.chance(500))
    return document;
  const isTight =
    ['election-timeout', 'limits', 'options', 'groups'].some((key) => key in cluster) ||
    'coordination' in workload ||
    'tcp' in network;
  return {
    ...document,
    network: { ...network, latency: `1ms..${isTight ? longest : '100ms'}`, regions: drawRegions(random) },
  };
}

export const drawRegions = (random: SimulatedRandom): string[][] =>
  pick(random, [[['n1']], [['n2']], [['n1'], ['n2']]]);

function placeMachines(
  { scenario, cluster, simulation }: SimulatedRun,
  lists: readonly (readonly NodeId[])[],
): void {
  const { fromUs, toUs } = rangeUs(scenario.network.latency);
  const jitterUs = Math.floor((toUs - fromUs) / 20);
  const latencyBetween = (...ids: NodeId[]): RangeUs => {
    const [one, other] = ids.map((id) => lists.findIndex((region) => region.includes(id))).sort();
    const far = { fromUs: Math.floor((fromUs + toUs) / 2), toUs: toUs - jitterUs };
    const delayUs =
      one === other ? fromUs : simulation.random.stream(`regions ${one} and ${other}`).duration(far);
    return { fromUs: delayUs, toUs: delayUs + jitterUs };
  };
  for (const from of cluster.machineIds)
    for (const to of cluster.machineIds) cluster.network.setLatency({ from, to }, latencyBetween(from, to));
}
