import { inspectDirectory } from '../../../../src/storage/offline/inspection.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { KvCluster } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { DIRECTORY } from '../../../worlds/world/simulated/machine.ts';
import { OfflineOperator } from './offline-operator.ts';

/**
 * Describes a host at rest that still has the metadata of a removed log whose last block is gone, or returns
 * null. Such metadata would pile up on a host where groups come and go.
 */
export async function findUnerased(
  scenario: Scenario,
  cluster: KvCluster,
  random: SimulatedRandom,
): Promise<string | null> {
  if (scenario.cluster.deletesLogs === false) return null;
  const operator = new OfflineOperator(random, false);
  for (const machine of cluster.machines.values()) {
    if (machine.groups.removedLogs.size === 0) continue;
    const { value } = await operator.run(machine.copyDisk(), (platform) =>
      inspectDirectory(DIRECTORY, { platform, scratch: '/scratch', decode: false }),
    );
    const left = value.groups.find(
      ({ record, blocks, hardState, floor }) =>
        record?.use === 'cleared' &&
        // A failed deletion is repeated only when the storage is next opened.
        !machine.hadStorageFault(record.group) &&
        blocks.count === 0 &&
        (hardState !== null || floor !== null),
    );
    if (left !== undefined)
      return `${machine.id} has deleted all blocks of the removed log '${left.group}', but keeps its metadata`;
  }
  return null;
}
