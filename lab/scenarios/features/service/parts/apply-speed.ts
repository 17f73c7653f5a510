import { rangeUs } from '../../../../worlds/world/simulated/machine.ts';
import type { ServicePart } from './contract.ts';
import { followWriters, workDoneBy } from './writer-calls.ts';

/** Makes the SQL writer of a member take the `apply-latency` that `cluster.members` gives it, in trials too. */
export const applySpeedPart: ServicePart = {
  name: 'apply speed',
  simulate({ run: { scenario, cluster } }) {
    const { members } = scenario.cluster;
    if (members === undefined) return undefined;
    return {
      options(options, { machine, worker }) {
        const latency = members[cluster.machineIds.indexOf(machine.id)]?.applyLatency;
        const random = worker.random.stream('apply speed');
        if (latency !== undefined)
          followWriters(worker, (writer) => ({
            onResult(call, result) {
              for (const _ of workDoneBy(call, result))
                writer.spend(random.duration(rangeUs(latency)) / 1000);
            },
          }));
        return options;
      },
    };
  },
};
