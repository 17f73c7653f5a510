import { scrubFindsAllRot } from '../../scenario/fault-traits.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { KvCluster } from '../../world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { DIRECTORY } from '../../world/simulated/machine.ts';
import { firstGroup } from '../../world/simulated/program.ts';
import { OfflineOperator } from './offline-operator.ts';
import { whyUnreadable } from './verify-directory.ts';

const POLL_INTERVAL_MS = 3_000;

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
