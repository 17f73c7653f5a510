import { isRedundant } from '../../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { KvCluster } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { DIRECTORY } from '../../../worlds/world/simulated/machine.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { OfflineOperator } from './offline-operator.ts';
import { whyUnreadable } from './verify-directory.ts';

const POLL_INTERVAL_MS = 3_000;

/** Whether the scenario damages blocks and nothing else that matters, and scrubs them every few seconds. */
export function scrubFindsAllRot({ cluster, timeline, workload }: Scenario): boolean {
  // The check reads the directory of the key-value replica.
  if (workload.service?.alone) return false;
  const rots = timeline.flatMap(({ fault }) =>
    'places' in fault && !isRedundant(fault.what) ? [fault] : [],
  );
  const isFast = cluster.options?.storage?.scrubBytesPerSecond === undefined;
  const isFrequent = cluster.scrubIntervalMs > 0 && cluster.scrubIntervalMs <= 2_000;
  // A scrub does not notice that a file is missing while the storage has it open.
  const areFound = rots.every(({ what, places }) => what === 'blocks' && places !== 'missing-file');
  return isFast && isFrequent && rots.length > 0 && areFound;
}

/**
 * Keeps an idle cluster running until a copy of each damaged member's log can be read again. A replica that
 * has applied its log does not read it, so only a scrub can find the damage. Describes a member whose log is
 * still damaged after the scenario's recovery limit, or returns null.
 */
export async function findUnscrubbed(
  scenario: Scenario,
  cluster: KvCluster,
  random: SimulatedRandom,
  runUntil: (atMs: number) => Promise<void>,
): Promise<string | null> {
  if (!scrubFindsAllRot(scenario)) return null;
  const operator = new OfflineOperator(random, false);
  const { recoveryWithinMs } = scenario.expect;
  for (const id of cluster.members.filter((one) => cluster.machine(one).hasRotted)) {
    for (let waitedMs = 0; ; waitedMs += POLL_INTERVAL_MS) {
      const { value: why } = await operator.run(cluster.machine(id).copyDisk(), (platform) =>
        whyUnreadable(platform, DIRECTORY, firstGroup),
      );
      if (why === null) break;
      if (waitedMs >= recoveryWithinMs)
        return `${id} is still damaged after ${waitedMs} ms of scrubs: ${why}`;
      await runUntil(cluster.nowMs + POLL_INTERVAL_MS);
    }
  }
  return null;
}
