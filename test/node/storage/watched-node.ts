import type { RaftNodeEvents } from '../../../src/index.ts';
import { until } from '../../support/waiting.ts';
import { type Node, type Nodes, type Options, Total } from '../nodes.ts';

/** A node with the damage events that it has emitted, and the roles that it has had, in order. */
export interface WatchedNode {
  readonly node: Node;
  readonly machine: Total;
  readonly found: RaftNodeEvents['damage-found'][0][];
  readonly repaired: RaftNodeEvents['damage-repaired'][0][];
  readonly roles: string[];
}

export async function openWatched(nodes: Nodes, id: string, options: Partial<Options>): Promise<WatchedNode> {
  const machine = new Total();
  const node = await nodes.open({ id, stateMachine: machine, ...options });
  const watched: WatchedNode = { node, machine, found: [], repaired: [], roles: [] };
  node.on('damage-found', (event) => watched.found.push(event));
  node.on('damage-repaired', (event) => watched.repaired.push(event));
  node.on('role-changed', ({ role }) => watched.roles.push(role));
  return watched;
}

export const waitForRepair = (watched: WatchedNode): Promise<void> =>
  until(() => watched.repaired.length > 0 && watched.node.status().damage === null);
