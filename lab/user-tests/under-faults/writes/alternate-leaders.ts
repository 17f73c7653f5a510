import type { NodeId } from '../../../../src/raft/identity.ts';
import type { WitnessedCluster } from '../cluster/witnessed-cluster.ts';

const POLL_MS = 25;
/** The fraction of a run for which a leader stays after a transfer. */
const TURN_SHARE = 0.05;

/**
 * Transfers leadership between the previous and the new code while both are deployed, until the returned function is
 * called. Only a leader runs handlers, so a rollout alone would seldom show the old handlers the rows of the new ones.
 */
export function alternateLeaders(cluster: WitnessedCluster, durationMs: number): () => void {
  let isStopped = false;
  const transfer = (): void => {
    if (isStopped) return;
    const successor = successorIn(cluster);
    if (successor !== undefined) cluster.world.transferLeadership(successor);
    const delayMs = successor === undefined ? POLL_MS : Math.ceil(durationMs * TURN_SHARE);
    cluster.simulation.schedule(delayMs * 1000, 'the other code is to lead', transfer);
  };
  transfer();
  return () => {
    isStopped = true;
  };
}

/** A transfer to a replica that is down or behind would only hold up the commands. */
function successorIn({ world, rollout }: WitnessedCluster): NodeId | undefined {
  const leader = world.leader();
  if (leader === null) return undefined;
  const isCurrent = (id: NodeId): boolean => {
    const [own, leading] = [id, leader].map((one) => world.machine(one).node?.status());
    return own !== undefined && own.term === leading?.term && own.lastIndex >= leading.commitIndex;
  };
  return world.replicas.find((id) => rollout.codeOf(id) !== rollout.codeOf(leader) && isCurrent(id));
}
