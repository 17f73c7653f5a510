import type { NodeId } from '../../src/raft/identity.ts';
import type { Fault } from '../scenario/scenario.ts';
import type { ActiveFault, Targets } from './active-fault.ts';
import type { World } from './world.ts';

/**
 * Degrades the links between the target replicas and all other machines, or only those in `from`. If faults
 * overlap on a link, the latest wins.
 */
export function injectNetworkFault(
  fault: Extract<Fault, { kind: 'network' }>,
  { on, from: others }: Targets,
  world: World,
): ActiveFault {
  const isAffected = (one: NodeId, other: NodeId): boolean =>
    on.includes(one) && (others === null || others.includes(other));
  const links = world.machineIds.flatMap((from) =>
    world.machineIds
      .filter((to) => from !== to && (isAffected(from, to) || isAffected(to, from)))
      .map((to) => ({ from, to })),
  );
  const heal = world.degrade(links, fault);
  const parts = [
    fault.latency === null ? null : `latency ${fault.latency.fromMs}..${fault.latency.toMs} ms`,
    fault.lossPerMille === null ? null : `loss ${fault.lossPerMille / 10}%`,
    fault.duplicatePerMille === null ? null : `duplicates ${fault.duplicatePerMille / 10}%`,
    fault.bytesPerSecond == null ? null : `${fault.bytesPerSecond} bytes a second`,
  ].filter((part) => part !== null);
  const where =
    others === null ? `around ${on.join(', ')}` : `between ${on.join(', ')} and ${others.join(', ')}`;
  return {
    what: `network: ${parts.join(', ')} ${where}`,
    heal,
  };
}
