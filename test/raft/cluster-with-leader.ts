import type { Envelope } from '../../src/raft/message.ts';
import type { RaftOptions } from '../../src/raft/options.ts';
import { Cluster } from './cluster.ts';

const THREE = ['n1', 'n2', 'n3'];

/** Returns a cluster whose first replica is the leader, with every entry committed on every replica. */
export function clusterWithLeader(
  options: Partial<RaftOptions> = {},
  ids: readonly string[] = THREE,
): Cluster {
  const cluster = new Cluster([...ids], { options });
  cluster.elect(ids[0] ?? '');
  cluster.run(300);
  return cluster;
}

/** Returns a message filter that drops all messages from or to these replicas. */
export const without =
  (...ids: string[]) =>
  ({ from, to }: Envelope): boolean =>
    !ids.includes(from.id) && !ids.includes(to.id);

/** Returns a message filter that delivers only the messages between these replicas. */
export const between =
  (...ids: string[]) =>
  ({ from, to }: Envelope): boolean =>
    ids.includes(from.id) && ids.includes(to.id);
