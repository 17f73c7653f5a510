import type { NodeStatus } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { eventually } from './waiting.ts';

type Replica = { status(): Pick<NodeStatus, 'role' | 'term'> };

/** Returns members whose addresses are their ids, as on an in-memory network. */
export const membersOf = (ids: readonly string[]) => ids.map((id) => ({ id, address: id }));

/** Returns the options, other than the state machine, for a cluster of one replica in memory. */
export const singleNode = (id: string) => ({
  id,
  bootstrap: { members: membersOf([id]) },
  storage: memoryStorage(),
  transport: memoryNetwork().transport(id),
});

/** Returns the leader with the highest term, if there is a leader. */
export function leaderAmong<Node extends Replica>(nodes: readonly Node[]): Node | undefined {
  const leaders = nodes.filter((node) => node.status().role === 'leader');
  return leaders.sort((a, b) => b.status().term - a.status().term)[0];
}

export function leaderOf<Node extends Replica>(nodes: readonly Node[]): Node {
  const leader = leaderAmong(nodes);
  if (leader === undefined) throw new Error('no node is the leader');
  return leader;
}

/** Waits in real time until one of the nodes is the leader, and returns it. */
export function electedAmong<Node extends Replica>(nodes: readonly Node[]): Promise<Node> {
  return eventually(() => leaderAmong(nodes));
}
