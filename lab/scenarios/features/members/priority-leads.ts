import type { NodeId } from '../../../../src/raft/identity.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import { priorityOfMember } from '../../../model/scenario/member-settings.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { Feature } from '../contract.ts';

const CHECKER = 'priority-leads';
/** In election timeouts. It allows for the longest backoff between two transfers, which is 64 (docs/reference/leadership.md). */
const HANDS_OVER_WITHIN = 80;

/** Requires that no voter has a higher priority than the leader, once the faults and the load have ended. */
export const priorityFeature: Feature = {
  name: 'priority',
  properties: (scenario) => ({
    [CHECKER]:
      isChecked(scenario) &&
      'After the faults, a voter with the highest priority leads (docs/reference/leadership.md).',
  }),
  simulate: (run) => (isChecked(run.scenario) ? { finish: () => check(run) } : undefined),
};

/** An operator's choice overrides the priorities, and the workloads `calls` and `placement` make such choices too. */
function isChecked(scenario: Scenario): boolean {
  const { cluster, workload } = scenario;
  const hasPriorities = cluster.members?.some(({ priority }) => priority !== undefined) === true;
  return hasPriorities && !hasFault(scenario, 'hand-over') && !workload.calls && !workload.placement;
}

async function check(run: SimulatedRun): Promise<void> {
  const { cluster, scenario } = run;
  const withinMs = HANDS_OVER_WITHIN * scenario.cluster.electionTimeout.toMs;
  await run.runUntil(cluster.nowMs + withinMs, () => whyUnfit(run) === null);
  if (run.isOver()) return;
  const why = whyUnfit(run);
  run.examined.add(CHECKER);
  run.report(CHECKER, why && `${withinMs} ms after the faults and the load had ended, ${why}`);
}

function whyUnfit({ cluster, scenario }: SimulatedRun): string | null {
  const leader = cluster.leader();
  if (leader === null) return 'no member led';
  const priorityOf = (id: NodeId): number => priorityOfMember(scenario.cluster, id);
  // A voter with a small disk may be handicapped, which outweighs its priority.
  const preferred = cluster.configuration?.voters.find(
    (voter) =>
      priorityOf(voter.id) > priorityOf(leader) &&
      cluster.isHealthy(voter) &&
      !cluster.machine(voter.id).device.isLimited,
  );
  if (preferred === undefined) return null;
  return `${leader} still led with priority ${priorityOf(leader)}, although the healthy voter ${preferred.id} has priority ${priorityOf(preferred.id)}`;
}
