import { keyword } from '../../../model/scenario/settings.ts';
import { describeMembers } from '../../../worlds/world/availability/agreement.ts';
import { MemberLag } from '../../../worlds/world/availability/member-lag.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import type { Feature } from '../contract.ts';

const LOADED_PER_MILLE = 400;

/** `workload.until`: makes the members of the first group catch up with a leader that keeps committing. */
export const catchUpFeature: Feature = {
  name: 'catch-up',
  settings: {
    workload: {
      until: keyword(['served', 'caught-up'])
        .optional()
        .describe('With `caught-up`, the clients continue until no member lags. Only in the simulator.'),
    },
  },
  vary: (random, document) =>
    random.chance(LOADED_PER_MILLE) && canCatchUp(document)
      ? { ...document, workload: { ...document.workload, until: 'caught-up' } }
      : document,
  notOnProcesses: ({ workload }) => ({
    '`workload.until`: the clients stop once they are served': workload.until === 'caught-up',
  }),
  simulate: (run) => (run.scenario.workload.until === 'caught-up' ? keepLoad(run) : undefined),
};

/**
 * Writes may outrun a snapshot transfer if few entries are kept for it (docs/reference/guarantees.md#progress). After an
 * overload, a slow member has too little spare capacity to meet the deadline.
 */
function canCatchUp({ cluster, workload }: ScenarioDocument): boolean {
  const { snapshotPinnedEntriesMax = Number.POSITIVE_INFINITY } = Object(Object(cluster.options).raft);
  return cluster.replicas > 1 && snapshotPinnedEntriesMax >= 1_000 && !('overload' in workload);
}

function keepLoad({ cluster, scenario }: SimulatedRun): Extension {
  const lag = new MemberLag(cluster, scenario.cluster.electionTimeout.toMs);
  const driver: GroupDriver = {
    // The samples so far do not show a member that fell behind in the last two intervals.
    onHealed: () => lag.restart(cluster.nowMs),
    get whyNotServed() {
      if (lag.behind.length === 0) return null;
      return `${lag.behind.join(', ')} did not catch up under load (${describeMembers(cluster)})`;
    },
  };
  return {
    drive: ({ name }) => (name === firstGroup ? driver : undefined),
    sample: () => lag.sample(cluster.nowMs),
  };
}
