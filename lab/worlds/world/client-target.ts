import { NotLeader } from '../../../src/common/errors.ts';
import type { ReadConsistency } from '../../../src/common/requests/read-options.ts';
import type { SessionToken } from '../../../src/node/sessions/session-token.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { KvResult } from '../workload/history.ts';
import type { KvCommand, KvQuery } from '../workload/kv.ts';
import type { ClientTarget, WriteOptions } from '../workload/kv-target.ts';

/** The methods of a replica that the clients of the key-value workload call. */
export interface ServingNode {
  propose(command: KvCommand, options: WriteOptions): Promise<KvResult>;
  read(
    query: KvQuery,
    options: { readonly timeoutMs: number; readonly consistency: ReadConsistency },
  ): Promise<KvResult>;
  session(options: Partial<WriteOptions> & { readonly resume?: SessionToken }): Promise<ServingSession>;
}

export interface ServingSession {
  readonly token: SessionToken;
  propose(command: KvCommand, options: WriteOptions): Promise<KvResult>;
  retry(command: KvCommand, options: WriteOptions): Promise<KvResult>;
}

/**
 * A set of machines that clients call over connections. A connection breaks when the machine's process dies.
 */
export interface ServingCluster {
  readonly machineIds: readonly NodeId[];
  machine(id: NodeId): { call<T>(make: (node: ServingNode) => Promise<T>): Promise<T> | null };
}

/** Adapts a cluster to the interface that the clients of the key-value workload use. */
export function clientTarget(cluster: ServingCluster, consistency: ReadConsistency): ClientTarget {
  // Clients retry a dead machine thousands of times, and capturing a stack trace for each refusal is slow.
  const refusal = new NotLeader(null);
  const refused = (): Promise<never> => Promise.reject(refusal);
  return {
    replicas: (): readonly NodeId[] => cluster.machineIds,
    propose: (replica, command, options) =>
      cluster.machine(replica).call((node) => node.propose(command, options)) ?? refused(),
    read: (replica, query, { timeoutMs }) =>
      cluster.machine(replica).call((node) => node.read(query, { timeoutMs, consistency })) ?? refused(),
    openSession: (replica, options): Promise<SessionToken> =>
      cluster.machine(replica).call(async (node) => (await node.session(options)).token) ?? refused(),
    proposeIn: (replica, token, command, options) =>
      cluster.machine(replica).call(async (node) => {
        const session = await node.session({ resume: token });
        const isNew = token.unanswered.length === 0;
        return isNew ? session.propose(command, options) : session.retry(command, options);
      }) ?? refused(),
  };
}
