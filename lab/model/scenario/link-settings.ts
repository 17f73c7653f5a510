import type { NodeId } from '../../../src/raft/identity.ts';
import { idsUpTo } from './checks/membership-checks.ts';
import type { LinkSpec, NetworkSpec, Scenario } from './scenario.ts';

/** One direction of the link between two machines. */
interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
}

export type LinkSettings = Pick<
  NetworkSpec,
  'latency' | 'lossPerMille' | 'duplicatePerMille' | 'bytesPerSecond'
>;

/** Whether an item of `network.links`, or a network fault with these targets, applies to a link. */
export function appliesTo(
  { on, from, direction }: Pick<LinkSpec, 'on' | 'from' | 'direction'>,
  link: Link,
): boolean {
  const joins = (one: NodeId, other: NodeId): boolean =>
    on.includes(one) && (from === null || from.includes(other));
  const isOutgoing = direction !== 'incoming' && joins(link.from, link.to);
  const isIncoming = direction !== 'outgoing' && joins(link.to, link.from);
  return link.from !== link.to && (isOutgoing || isIncoming);
}

/** Returns how a link behaves without faults. */
export function baselineOf(network: NetworkSpec, link: Link): LinkSettings {
  let { latency, lossPerMille, duplicatePerMille, bytesPerSecond = null } = network;
  for (const item of network.links ?? []) {
    if (!appliesTo(item, link)) continue;
    latency = item.latency ?? latency;
    lossPerMille = item.lossPerMille ?? lossPerMille;
    duplicatePerMille = item.duplicatePerMille ?? duplicatePerMille;
    bytesPerSecond = item.bytesPerSecond ?? bytesPerSecond;
  }
  return { latency, lossPerMille, duplicatePerMille, bytesPerSecond };
}

/** Returns the baselines of all links between the scenario's machines, on which the checkers' deadlines rest. */
export function baselinesOf({ network, cluster }: Pick<Scenario, 'network' | 'cluster'>): LinkSettings[] {
  if (network.links === undefined) return [network];
  const ids = idsUpTo(cluster.replicas + cluster.spares);
  return ids.flatMap((from) => ids.map((to) => baselineOf(network, { from, to })));
}
