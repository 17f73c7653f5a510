import type { NodeId } from '../../../../src/raft/identity.ts';
import { type Configuration, members } from '../../../../src/raft/membership/configuration.ts';
import type { Machine } from '../machine.ts';

/** A cluster whose members are expected to converge on the same log and applied index. */
export interface ConvergingCluster {
  readonly members: readonly NodeId[];
  readonly configuration: Configuration | null;
  settled(): Configuration | null;
  machine(id: NodeId): Pick<Machine, 'node'>;
}

/**
 * Whether the cluster has converged: every member of the committed configuration is running as the
 * incarnation that the configuration lists, has the same last log index, and has applied its entire log.
 */
export function allAgree(cluster: ConvergingCluster): boolean {
  const configuration = cluster.settled();
  if (configuration === null) return false;
  const listed = members(configuration);
  const nodes = listed.map(({ id }) => cluster.machine(id).node?.status());
  const first = nodes[0];
  return (
    first !== undefined &&
    nodes.every(
      (node, at) =>
        node?.incarnation === listed[at]?.incarnation &&
        node?.appliedIndex === first.appliedIndex &&
        node.lastIndex === first.appliedIndex,
    )
  );
}

/** Describes how far each member has applied its log, for a violation message. */
export function describeMembers(cluster: ConvergingCluster): string {
  const applied = cluster.members.map((id) => {
    const status = cluster.machine(id).node?.status();
    return status === undefined ? `${id} is down` : `${id} has applied ${status.appliedIndex}`;
  });
  return `${applied.join(', ')}; configuration ${cluster.configuration?.id ?? 'none'}`;
}
