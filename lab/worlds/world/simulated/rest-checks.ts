import type { Scenario } from '../../../model/scenario/scenario.ts';
import { findUnfinishedWork } from '../../checkers/liveness/cluster-at-rest.ts';
import { findExcess, findLeftovers } from '../../checkers/liveness/hosts-at-rest.ts';
import type { CheckedGroup, KvCluster } from './checked-group.ts';
import { firstGroup } from './program.ts';

/**
 * Describes a bound to which a member has not returned, or returns null. The `hosts` feature checks the timers and
 * files of hosts, which their groups share.
 */
export function whyNotAtRest(
  scenario: Scenario,
  cluster: KvCluster,
  checked: readonly CheckedGroup[],
): string | null {
  const groups = checked.map(({ name }) => name);
  for (const id of cluster.machineIds) {
    for (const { name: group } of checked.filter(({ replicas }) => replicas.members.includes(id))) {
      const node = cluster.machine(id).nodeOf(group);
      const why =
        node === null ? `${id} is down` : findUnfinishedWork(scenario.cluster, node.status(), node.metrics());
      if (why !== null) return groups.length === 1 ? why : `${why}, in group ${group}`;
    }
    if (groups.length > 1 || !cluster.members.includes(id)) continue;
    const machine = cluster.machine(id);
    const usage = { ...machine.hostUsage, groups };
    const connections = cluster.wiring.timersPerPeer * (cluster.members.length - 1);
    const why =
      findExcess(id, groups, usage, connections) ??
      findLeftovers(id, usage, () => machine.hadStorageFault(firstGroup));
    if (why !== null) return why;
  }
  const silent = cluster.members.find((id) => cluster.machine(id).unansweredCalls > 0);
  return silent === undefined ? null : `${silent} has never answered a call`;
}
