/**
 * The key under which `host.nodes.values()` lists the host's failed replicas. They are no longer among its nodes, and
 * an alert cannot fire on a series that has disappeared.
 */
export const STOPPED_REPLICAS = Symbol.for('kontiki.stoppedReplicas');

/** Returns the failed replicas that accompany a host's nodes, and nothing for any other list of nodes. */
export function stoppedReplicasOf(nodes: object): readonly { readonly id: string; readonly group: string }[] {
  return Reflect.get(nodes, STOPPED_REPLICAS) ?? [];
}
